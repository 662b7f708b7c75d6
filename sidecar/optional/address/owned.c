#include "optional/address/owned.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/run_dir.h"

#define DIRECTORY(run_dir)       FSIO_PATH(run_dir, RUN_FLOATING_IPS)
#define RECORD(run_dir, address) FSIO_PATH(DIRECTORY(run_dir), ADDRESS_TEXT(address))

int owned_add(const char *run_dir, const struct address *address)
{
    if (mkdir(DIRECTORY(run_dir), 0755) < 0 && errno != EEXIST)
        return -errno;
    _cleanup_(closep) int fd =
        open(RECORD(run_dir, address), O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);

    return fd < 0 ? -errno : 0;
}

int owned_check_add(const char *run_dir, const struct address *address)
{
    return fsio_check_writable(RECORD(run_dir, address));
}

bool owned_has(const char *run_dir, const struct address *address)
{
    return fsio_exists(RECORD(run_dir, address));
}

void owned_forget(const char *run_dir, const struct address *address)
{
    unlink(RECORD(run_dir, address));
    rmdir(DIRECTORY(run_dir)); /* if that was the last one */
}

void owned_forget_all(const char *run_dir)
{
    fsio_empty_dir(DIRECTORY(run_dir));
    rmdir(DIRECTORY(run_dir));
}

int owned_list(const char *run_dir, struct address ret[OWNED_MAX])
{
    size_t count = 0;

    /* Unlike opendir(), this test also works when the process is out of descriptors or memory. */
    if (!fsio_exists(DIRECTORY(run_dir)))
        return 0;
    DIR *directory = opendir(DIRECTORY(run_dir));

    if (!directory)
        return errno == ENOENT ? 0 : -errno;
    for (const struct dirent *entry; count < OWNED_MAX && (entry = readdir(directory));)
        count += address_parse(entry->d_name, &ret[count]);
    closedir(directory);
    return (int)count;
}

int owned_remove_from_host(const char *run_dir)
{
    struct address list[OWNED_MAX];
    int count = owned_list(run_dir, list), result = count < 0 ? count : 0;

    for (int i = 0; i < count; i++) {
        int r = interfaces_remove_address(&list[i]);

        result = r < 0 ? r : result;
    }
    return result;
}
