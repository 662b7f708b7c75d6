#pragma once
/* The actions of the verb `files`. Each returns the exit code. */
#include "cli/files/files.h"

struct files_job {
    struct files files;
    uint64_t number;       /* of a snapshot; 0: none was given */
    const char *directory; /* of export */
    uint64_t other_number; /* of diff */
    char paths[CLI_PATHS_MAX][PATH_MAX];
    size_t path_count;
};

/* Finds the snapshot job->number, and fetches its manifest. Needs the key. */
int files_job_load_snapshot(struct files_job *job, struct sync_snapshot *ret, struct manifest *ret_manifest);

int files_show(struct files_job *job);
int files_restore(struct files_job *job);
int files_diff(struct files_job *job);

const char *files_change_name(enum manifest_change change);
json_t *files_entry_json(const struct manifest_entry *entry);

/* The rest is for --path. This fills job->paths, with the names that a snapshot has. */
int files_paths_parse(struct files_job *job);

/* Is there an entry at or below @path? */
bool files_paths_exist_in(const struct manifest *manifest, const char *path);

/* Refuses a path about which @manifest says nothing. @where names the manifest. */
int files_paths_require_scope(const struct manifest *manifest, const char *path, const char *where);

/* Checks a partial restore from *@older, and leaves in it only the entries that go back. */
int files_paths_select(struct files_job *job, struct manifest *older, struct sync_selection *ret);

/* Refuses a whole restore that would leave a newer journal beside an @older database. */
int files_paths_verify_journals(struct files_job *job, const struct manifest *older);
