#include "config/watchdog.h"

#include <inttypes.h>
#include <stdio.h>

#include "util/format.h"
#include "util/macro.h"

#define TTL_MAX_S 3600
/*
 * A leader that can wait this long for the database survives the loss of a node, at Galera's default
 * timeouts.
 */
#define ENOUGH_SILENCE_NS (10 * LEASE_NS_PER_S)

struct feed_lease config_watchdog_lease_times(const struct lease_timing *t)
{
    uint64_t valid_ns = lease_timing_valid_ns(lease_timing_shortest(t).ttl_ns);

    return (struct feed_lease){.margin_ns = t->margin_ns, .healthy_left_ns = sub_u64(valid_ns, t->renew_ns)};
}

/*
 * Finds the shortest margin and ttl that fit the device. With them, the leader must survive as long a silence
 * of the database as it does now, up to ENOUGH_SILENCE_NS. Otherwise our advice would cost the leader its
 * lease when a node dies. False: no times fit.
 */
static bool find_fitting_times(const struct config *c, uint32_t min_timeout_s, uint32_t expiries,
                               struct lease_timing *ret)
{
    uint64_t margin_ns = max_u64(feed_margin_ns(min_timeout_s, expiries), c->timing.margin_ns);
    uint64_t silent_ns = min_u64(lease_timing_silence_ns(&c->timing), ENOUGH_SILENCE_NS);

    for (uint64_t s = (c->timing.ttl_ns + LEASE_NS_PER_S - 1) / LEASE_NS_PER_S; s <= TTL_MAX_S; s++) {
        config_timing_with_ttl(c, s * LEASE_NS_PER_S, ret);
        ret->margin_ns = margin_ns;
        const struct feed_lease lease = config_watchdog_lease_times(ret);

        if (lease_timing_check(ret) == LEASE_TIMING_OK && lease_timing_silence_ns(ret) >= silent_ns &&
            feed_min_timeout_limit_s(&lease, expiries) >= min_timeout_s)
            return true;
    }
    return false;
}

/*
 * Advises softdog in place of the present driver. That one must be blacklisted: with two drivers, their order
 * at boot decides which is /dev/watchdog. The advice includes a reboot, because a driver cannot be unloaded
 * if the firmware has left its timer running.
 */
static void advise_driver(const char *verb, enum device_driver driver, char *buf, size_t size)
{
    const char *module = device_driver_module(driver);

    snprintf(buf, size,
             "%s softdog: blacklist %s, load softdog at boot, and reboot. docs/watchdog.md has the commands",
             verb, module ? module : "this device's driver");
}

static void advise_quick_ttl(const struct config *c, enum device_driver driver, uint32_t min_timeout_s,
                             char *buf, size_t size)
{
    uint64_t shortest_ns = config_shortest_quick_ttl_ns(c, min_timeout_s, device_driver_expiries(driver));
    char driver_remedy[192];

    advise_driver("Or use", driver, driver_remedy, sizeof driver_remedy);
    if (shortest_ns != 0)
        snprintf(buf, size, "The shortest quick_ttl that fits this device is %s. %s",
                 FORMAT_DURATION(shortest_ns), driver_remedy);
    else
        snprintf(buf, size, "With this margin and ttl, no quick_ttl fits this device: remove it. %s",
                 driver_remedy);
}

void config_watchdog_format_remedy(const struct config *c, enum device_state state, enum device_driver driver,
                                   uint32_t min_timeout_s, char *buf, size_t size)
{
    uint32_t expiries = device_driver_expiries(driver);
    const char *module = device_driver_module(driver);
    struct lease_timing t;
    char margin[32], driver_remedy[192];

    buf[0] = '\0';
    if (state != DEVICE_TOO_SLOW && state != DEVICE_UNDESCRIBED && state != DEVICE_NO_MAGIC_CLOSE)
        return;
    if (state == DEVICE_TOO_SLOW && c->timing.quick_ttl_ns != 0) {
        advise_quick_ttl(c, driver, min_timeout_s, buf, size);
        return;
    }
    if (state != DEVICE_TOO_SLOW || !find_fitting_times(c, min_timeout_s, expiries, &t)) {
        advise_driver("Use", driver, driver_remedy, sizeof driver_remedy);
        snprintf(buf, size, "%s%s", driver_remedy,
                 state == DEVICE_UNDESCRIBED && !module ? ". The kernel needs CONFIG_WATCHDOG_SYSFS" : "");
        return;
    }
    format_duration(t.margin_ns, margin, sizeof margin);
    advise_driver("Or use", driver, driver_remedy, sizeof driver_remedy);
    snprintf(buf, size,
             "Set margin = \"%s\" and ttl = \"%" PRIu64 "s\" on all members, and restart their sidecars: %s "
             "may need %" PRIu64 "s for a reset. %s",
             margin, t.ttl_ns / LEASE_NS_PER_S, module ? module : "the device",
             (uint64_t)min_timeout_s * expiries, driver_remedy);
}

enum device_state config_watchdog_probe(const struct config *c, struct problem *ret)
{
    const struct feed_lease lease = config_watchdog_lease_times(&c->timing);
    struct device_facts facts;

    *ret = (struct problem){};
    if (!config_enables_watchdog(c))
        return DEVICE_UNTRIED;
    enum device_state state = device_probe(c->watchdog_device, c->run_dir, &lease, &facts);

    if (state == DEVICE_DENIED)
        return state;
    snprintf(ret->text, sizeof ret->text, "%s", device_state_text(state));
    config_watchdog_format_remedy(c, state, facts.driver, facts.times.min_timeout_s, ret->remedy,
                                  sizeof ret->remedy);
    return state;
}

void config_watchdog_check(const struct config *c, struct config_errors *e)
{
    struct problem w;

    config_watchdog_probe(c, &w);
    bool needed = config_requires_watchdog(c), is_error = needed && w.remedy[0];

    if (w.text[0])
        config_errors_add(e, is_error ? CONFIG_NONFATAL : CONFIG_WARNING,
                          "%s: %swatchdog: %s cannot be used: %s. A sidecar that starts now %s%s%s", c->file,
                          is_error ? "" : "warning: ", c->watchdog_device, w.text,
                          needed ? "does not lead" : "leads without it", w.remedy[0] ? ". " : "", w.remedy);
}
