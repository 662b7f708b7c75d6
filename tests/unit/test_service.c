/* Notifications to a service manager whose queue is full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cmocka.h>

#include "util/cleanup.h"
#include "util/service.h"

static const char *receive(int fd)
{
    static char text[512];
    ssize_t n = recv(fd, text, sizeof text - 1, MSG_DONTWAIT);

    text[n > 0 ? n : 0] = '\0';
    return text;
}

static void test_ready_is_sent_again_after_full_queue(void **state)
{
    _cleanup_(closep) int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int length = snprintf(address.sun_path, sizeof address.sun_path, "@galera-lease-test-%d", (int)getpid());

    (void)state;
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    address.sun_path[0] = '\0';
    assert_int_equal(bind(fd, (struct sockaddr *)&address, offsetof(struct sockaddr_un, sun_path) + length),
                     0);
    for (int i = 0; i < 5000; i++) /* more than net.unix.max_dgram_qlen */
        service_notify("STATUS=old");
    service_notify("READY=1");
    service_notify("STATUS=new");
    while (receive(fd)[0])
        ;
    service_send_pending();
    service_send_pending();
    assert_string_equal(receive(fd), "READY=1");
    assert_string_equal(receive(fd), "STATUS=new");
    assert_string_equal(receive(fd), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ready_is_sent_again_after_full_queue)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
