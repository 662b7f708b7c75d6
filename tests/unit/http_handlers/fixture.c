#include "fixture.h"

#include <string.h>

struct view view;
struct view_now now;
struct handler_reply reply;
char body[BODY_MAX];
static const struct view_constants site = {
    .lease = "cmon", .member = "m1", .version = "1.2.3", .redirect_template = "https://{address}:{port}/ui"};

int make_leader(void **state)
{
    (void)state;
    memset(&view, 0, sizeof view);
    view.constants = site;
    lease_timing_defaults(20 * S, &view.timing);
    view.at = (struct clocks){.fast_ns = 1000 * S, .slow_ns = 1000 * S};
    view.role = LEASE_LEADER;
    view.details.takeover_ns = LEASE_NEVER;
    view.leads = view.guardian_up = true;
    view.deadline_fast_ns = 1020 * S;
    view.lead_until_fast_ns = view.deadline_fast_ns - lease_timing_demote_lead_ns(&view.timing);
    view.db_answered_fast_ns = 1000 * S;
    view.epoch = view.epoch_seen = 42;
    strcpy(view.leader_address, "10.0.0.1");
    view.leader_port = 9501;
    now = (struct view_now){.clocks = view.at};
    return 0;
}

int make_follower(void **state)
{
    make_leader(state);
    view.role = LEASE_FOLLOWER;
    view.leads = false;
    view.deadline_fast_ns = view.lead_until_fast_ns = 0;
    view.row_known = view.holder_leads = true;
    view.row.state = LEASE_ROW_HELD;
    view.holder_seen_slow_ns = 1000 * S;
    strcpy(view.leader_address, "10.0.0.2");
    return 0;
}

void pass_ns(uint64_t ns)
{
    now.clocks.fast_ns += ns;
    now.clocks.slow_ns += ns;
}

void run_loop_ns(uint64_t ns)
{
    pass_ns(ns);
    view.at = now.clocks;
}

unsigned get(const char *path)
{
    strbuf_init(&reply.body, body, sizeof body);
    handler_respond(&view, &now, path, &reply);
    return reply.status;
}

void assert_response(const char *path, unsigned status, const char *text)
{
    assert_int_equal(get(path), status);
    assert_string_equal(body, text);
}
