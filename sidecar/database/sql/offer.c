#include "database/sql/offer.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "util/parse.h"

#define TEXT_SIZE 401 /* the column, and a NUL */

void offer_add(struct strbuf *s, const struct lease_offer *offer)
{
    strbuf_add(s, "'%" PRIu64 " %" PRIu64 " ", offer->version.epoch, offer->version.counter);
    strbuf_add_hex(s, offer->version.nonce.bytes, LEASE_NONCE_SIZE);
    strbuf_add(s, " %" PRIu64, offer->ttl_ms);
    for (size_t i = 0; i < LEASE_ENDPOINTS_MAX; i++)
        if (offer->instance[i] != 0)
            strbuf_add(s, " %016" PRIx64, offer->instance[i]);
    strbuf_add(s, "'");
}

static const char *next_word(char **rest)
{
    return strsep(rest, " ") ?: "";
}

static bool take_version(char **rest, struct lease_version *ret)
{
    return parse_u64(next_word(rest), &ret->epoch) == 0 && parse_u64(next_word(rest), &ret->counter) == 0 &&
           parse_hex(next_word(rest), ret->nonce.bytes, LEASE_NONCE_SIZE) == 0;
}

static bool take_instance(char **rest, uint64_t *ret)
{
    uint8_t bytes[sizeof *ret];

    if (parse_hex(next_word(rest), bytes, sizeof bytes) < 0)
        return false;
    for (size_t i = 0; i < sizeof bytes; i++)
        *ret = *ret << 8 | bytes[i];
    return *ret != 0;
}

struct lease_offer offer_decode(const char *text)
{
    char copy[TEXT_SIZE], *rest = copy;
    struct lease_offer offer = {};
    bool ok = snprintf(copy, sizeof copy, "%s", text) < TEXT_SIZE && take_version(&rest, &offer.version) &&
              parse_u64(next_word(&rest), &offer.ttl_ms) == 0 && rest;

    for (size_t i = 0; ok && rest; i++)
        ok = i < LEASE_ENDPOINTS_MAX && take_instance(&rest, &offer.instance[i]);
    return ok ? offer : (struct lease_offer){};
}

struct lease_version offer_decode_version(const char *text)
{
    char copy[TEXT_SIZE], *rest = copy;
    struct lease_version version;

    snprintf(copy, sizeof copy, "%s", text);
    return take_version(&rest, &version) && !rest ? version : (struct lease_version){};
}
