#pragma once
/*
 * The synced files (R18) as the verbs see them: on this host, and in the database. Functions that return an
 * int return CLI_OK, or an exit code after a message on stderr.
 */
#include "cli/membership.h"
#include "cli/session.h"
#include "config/sync.h"
#include "optional/files/local.h"
#include "optional/files/store.h"
#include "util/utf8.h"

/* The names of files are untrusted. */
#define FILES_PRINTABLE(text) files_printable(text, (char[PATH_MAX]){""})
static inline const char *files_printable(const char *text, char ret[PATH_MAX])
{
    utf8_copy(ret, PATH_MAX, text);
    return ret;
}

/* Do not copy this struct: it has pointers to its own fields. */
struct files {
    const struct cli_options *options;
    const struct config *config;
    struct session session; /* with a connection for large answers */
    struct config_sync settings;
    struct seal_key key;
    bool has_key;
    struct problem key_problem;
    struct sync_record record;
    struct problem record_problem; /* empty: the record was read */
    struct store store;            /* on that connection */
    struct manifest head;          /* after files_load_head() */
};

/* Reads this host's key and record. Either may be missing. */
void files_init(struct files *files, struct session *parent);
void files_deinit(struct files *files);

/* Reads the head causally. Connects first, if that is needed. */
int files_read(struct files *files);

/* The same through a connection of the caller. It cannot fetch chunks. */
int files_read_through(struct files *files, struct blocking *db);

/* The head must be valid. A damaged manifest is not reported: then files->head stays empty. */
int files_load_head(struct files *files);

bool files_are_on(const struct files *files); /* something is stored, and syncing is not turned off */
bool files_owned_here(const struct files *files);
uint64_t files_head_number(const struct files *files);
void files_print_stored(const struct files *files);

/* Says why no files move with the lease. */
int files_refuse_as_off(const struct files *files);

/* Reads the configured paths; with @of_head only those that files->head has. Changes nothing. */
enum sync_result files_scan(struct files *files, bool of_head, unsigned flags, struct disk_scan *ret,
                            struct problem *ret_problem);

/* Prints @problem with its remedy. @effect may be NULL. */
int files_print_problem(enum sync_result result, const struct problem *problem, const char *effect);

/* Refuses a missing key, and one that does not open the head. */
int files_require_key(const struct files *files);

/* The same, and a damaged head. */
int files_require_valid_head(const struct files *files);

/* Refuses a record that cannot be read, and half-applied files. */
int files_require_whole(const struct files *files);

/* Does this user lack a right that root has? @mode as in access(). */
bool files_is_forbidden(const char *path, int mode);

bool files_key_is_missing(const struct files *files);
int files_create_key(struct files *files);

/* Refuses a seed that is damaged or unreadable. */
int files_load_seed(const struct config *config, struct sync_seed *ret, const char *effect);

/* Names this host as the source of the files, unless another member holds the lease. */
int files_write_seed(struct files *files, bool replace);

/* Will a running sidecar store a seed now? Else it waits for a start on this host. */
bool files_seed_is_due(const struct files *files, const struct membership *lease);

/* The synced path that overlaps the absolute @path, also through links; NULL: none. */
const char *files_find_overlap(const struct config *config, const char *path);

/* Refuses paths that another lease syncs, or that hold the database. */
int files_verify_overlaps(struct session *session);

/* For long work: prints at most a line a second on stderr. @what is a text. */
void files_show_progress(void *what, uint64_t done_bytes, uint64_t total_bytes);

/* The rest talks to the worker of the local sidecar (worker.c). */

/* Does it run with the options that @config has? */
bool files_worker_is_current(const struct config *config);

/* Waits until it does, after a start or a reload. */
int files_await_worker(const struct files *files);

/* Tells it of the seed, and waits until the files are stored. Then reads the head again. */
int files_await_seed(struct files *files);

/* Returns once it has stored all changes. Progress extends the time limit, unless that is @fixed. */
int files_push(const struct config *config, uint64_t timeout_ns, bool fixed);

/* Has this host's last sidecar stopped its controller without storing the files? */
bool files_flush_was_missed(const struct config *config);

/* ------------------------------------------------------------------ access on other hosts */

/* Prints what the next host would not get of the access to these files. */
void files_warn_of_access(struct files *files, const struct manifest *manifest);

/* Could a start apply the loaded head here? This host's own files then need not fit into a snapshot. */
bool files_would_be_replaced(struct files *files);
