/* The options of one group in `webhooks`; offsets refer to struct config_webhook. */
#include "config/config.h"
#include "config/options.h"
#include "util/macro.h"

#define FIELD(field) offsetof(struct config_webhook, field), sizeof(((struct config_webhook *)0)->field)

const struct option_row option_webhook_rows[] = {
    {"url", OPTION_URL, OPTION_REQUIRED, FIELD(url), NULL, 0, 0,
     "where notices are posted to: http or https"},
    {"secret_file", OPTION_PATH, OPTION_SECRET, FIELD(secret_file), "", 0, 0,
     "the key that signs notices, in a private file; empty: not signed"},
    {"events", OPTION_EVENTS, 0, FIELD(events), NULL, 0, 0,
     "the events to send: \"role\", \"alarm\" (any), or events by name", "(\"role\", \"alarm\")"},
    {"ca_file", OPTION_PATH, OPTION_PEM, FIELD(ca_file), "", 0, 0,
     "CA certificates for it, as PEM; empty: the system's CAs"},
    {"timeout", OPTION_DURATION, 0, FIELD(timeout_ns), "10s", 100, 60000, "time for one delivery"},
    {"tries", OPTION_NUMBER, 0, FIELD(tries), "5", 1, 20,
     "delivery attempts for one notice, after pauses of 1s, 2s, 4s ... 1m"},
};
const size_t option_webhook_row_count = ARRAY_SIZE(option_webhook_rows);
