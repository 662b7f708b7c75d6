/* Do clients reach the floating IPs (R27)? */
#include "report/rules.h"
#include "util/advice.h"
#include "util/format.h"

static void add_cut_off(const struct lease_facts *f, const struct rows_member *m, struct lease_report *report)
{
    bool holds = member_status_is_holder(&f->context, m);
    const char *move = advise(". It hands over to a ready member, but not in a hold, and only after a pause "
                              "if it has done so lately. To move now: {switchover}");

    report_add(report, REPORT_NETWORK_CUT_OFF, m->member.name,
               FORMAT(FINDING_TEXT_SIZE, "check that host's switch and its uplink%s", holds ? move : ""),
               "it gets no answer from %s, but another member is answered: %s", m->detail.network.neighbours,
               holds ? "clients may not reach the floating IP" : "it ranks last");
}

static void judge_holder(const struct lease_facts *f, const struct rows_member *m,
                         struct lease_report *report)
{
    const struct member_network *network = &m->detail.network;

    if (network->conflict[0])
        report_add(report, REPORT_ADDRESS_CONFLICT, m->member.name,
                   "remove the address from that machine, and from its keepalived or network configuration",
                   "another machine answers for its floating IP: %s, too", network->conflict);
    if (m->detail.settings[SETTING_ADDRESSES].text[0] && !network->neighbours[0])
        report_add(
            report, REPORT_NETWORK_UNWATCHED, m->member.name,
            FORMAT(FINDING_TEXT_SIZE,
                   "on each host, name a machine in that network: galera-lease enable --lease %s --neighbour "
                   "ADDRESS",
                   f->lease),
            "it has no gateway to ask in the network of the floating IP, so a dead uplink would not be seen");
}

/* R19 */
static void add_withheld(const struct rows_member *m, struct lease_report *report)
{
    report_add(report, REPORT_ADDRESS_WITHHELD, m->member.name,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("free that address, or correct floating_ip. To see the cause, on %s: {status}"),
                      m->member.name),
               "it does not add the new floating IP %s, which is in use elsewhere or does not fit its host",
               m->detail.pending.what);
}

void rules_network(const struct lease_facts *f, struct lease_report *report)
{
    FACTS_FOREACH_MEMBER (m, f) {
        if (!facts_member_is_alive(f, m))
            continue;
        if (m->detail.pending.step == CONDITION_WITHHELD)
            add_withheld(m, report);
        if (m->cut_off)
            add_cut_off(f, m, report);
        else if (m->detail.network.silent != 0 && !report_has(report, REPORT_NETWORK_SILENT))
            report_add(
                report, REPORT_NETWORK_SILENT, NULL,
                "check that machine, and the way to it. If it is gone for good, set the option neighbours",
                "%s gets no answer from %s. No other member reports one, so nothing moves", m->member.name,
                m->detail.network.neighbours);
        if (member_status_is_holder(&f->context, m))
            judge_holder(f, m, report);
    }
}
