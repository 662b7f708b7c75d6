#include "optional/address/probe.h"

#include "util/macro.h"

#define QUESTIONS   3
#define QUESTION_NS (100 * NS_PER_MS)
#define PAUSE_NS    (2 * NS_PER_S) /* between two rounds */
#define ANSWERS_MAX 1000

static void end_round(struct probe *p, enum probe_verdict verdict)
{
    p->verdict = verdict;
    p->unanswered = 0;
    p->next_ns = clocks_boot_ns() + PAUSE_NS;
}

static void take_answer(struct probes *all, const struct neighbour_answer *a)
{
    for (struct probe *p = all->list; p < all->list + ARRAY_SIZE(all->list); p++)
        if (p->interface == a->interface && address_equal(&p->address, &a->address)) {
            neighbour_format_mac(a->mac.ether_addr_octet, p->mac);
            end_round(p, PROBE_TAKEN);
        }
}

void probes_begin_pass(struct probes *all)
{
    struct neighbour_answer answer;

    for (struct probe *p = all->list; p < all->list + ARRAY_SIZE(all->list); p++) {
        if (!p->advanced)
            *p = (struct probe){};
        p->advanced = false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(all->fds); i++)
        for (unsigned n = 0; all->fds[i] >= 0 && n < ANSWERS_MAX && neighbour_receive(all->fds[i], &answer);
             n++)
            take_answer(all, &answer);
}

static void ask(struct probes *all, struct probe *p, const struct interface *interface)
{
    const struct interface_address no_sender = {.interface = interface};
    int *fd = &all->fds[p->address.family == AF_INET6];

    if (*fd < 0)
        *fd = neighbour_listen(p->address.family);
    int r = *fd < 0 ? *fd : neighbour_ask(*fd, &no_sender, &p->address);

    p->unanswered++;
    p->next_ns = clocks_boot_ns() + QUESTION_NS;
    if (r < 0) {
        p->error = -r;
        end_round(p, PROBE_FAILED);
    }
}

const struct probe *probes_advance(struct probes *all, size_t i, const struct interface_address *place)
{
    struct probe *p = &all->list[i];

    if (p->interface != place->interface->index || !address_equal(&p->address, &place->address))
        *p = (struct probe){.address = place->address, .interface = place->interface->index};
    p->advanced = true;
    if (clocks_until_ns(p->next_ns) > 0)
        return p;
    if (p->unanswered == QUESTIONS || !place->interface->ethernet)
        end_round(p, PROBE_FREE);
    else
        ask(all, p, place->interface);
    return p;
}
