/* Refusals that the worker cannot make: it knows only its own lease and host. */
#include "cli/files/files.h"
#include "cli/service.h"
#include "config/sandbox.h"
#include "database/sql/node_sql.h"
#include "util/cleanup.h"
#include "util/fsio.h"

#define UNCHANGED "Nothing was changed"

const char *files_find_overlap(const struct config *c, const char *path)
{
    char theirs[PATH_MAX], ours[PATH_MAX];

    sandbox_resolve(path, theirs);
    for (size_t i = 0; i < c->sync.count; i++)
        if (config_paths_overlap(c->sync.text[i], path) ||
            config_paths_overlap(sandbox_resolve(c->sync.text[i], ours), theirs))
            return c->sync.text[i];
    return NULL;
}

static int verify_other_leases(const struct config *c)
{
    static struct config other;
    static struct config_errors errors;
    _cleanup_(globfree) glob_t found = {0};

    fsio_glob(SERVICE_CONFIG_DIR, "*.conf", 0, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (strcmp(found.gl_pathv[i], c->file) == 0)
            continue;
        config_load(found.gl_pathv[i], NULL, &other, &errors);
        for (size_t k = 0; k < other.sync.count; k++) {
            const char *path = files_find_overlap(c, other.sync.text[k]);

            if (path)
                return output_fail(CLI_USAGE,
                                   "%s overlaps %s, which %s syncs: the two leases would overwrite each "
                                   "other's files. " UNCHANGED,
                                   path, other.sync.text[k], found.gl_pathv[i]);
        }
    }
    return CLI_OK;
}

static int verify_data_directory(const struct config *c, struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = session_query(db, "cannot query the database", &t, NODE_DATA_DIRECTORY_SQL);
    const char *directory = table_text(t, 0, 0);
    const char *path = r == CLI_OK && fsio_exists(directory) ? files_find_overlap(c, directory) : NULL;

    if (path)
        return output_fail(CLI_USAGE,
                           "%s overlaps the data directory of the database server: a start would overwrite "
                           "the database. " UNCHANGED,
                           path);
    return r;
}

int files_verify_overlaps(const struct config *c, struct blocking *db)
{
    int r = verify_other_leases(c);

    return r == CLI_OK ? verify_data_directory(c, db) : r;
}

static bool is_older(const char *version, unsigned first_minor)
{
    unsigned major = 0, minor = 0;

    return sscanf(version, "%3u.%3u", &major, &minor) != 2 || (major == 0 && minor < first_minor);
}

/* Each member needs version 0.@first_minor to do @what. */
static int verify_versions(const struct config *c, struct blocking *db, bool sidecar_runs,
                           unsigned first_minor, const char *what)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    size_t count = 0;
    int r = session_read_members(db, true, c->name, &members, &count);

    for (size_t i = 0; r == CLI_OK && i < count; i++) {
        const struct rows_member *m = &members[i];

        if (is_older(m->sidecar, first_minor) && (sidecar_runs || strcmp(m->member.name, c->member) != 0))
            r = output_fail(CLI_FAILED,
                            "the sidecar of %s has version %s, which cannot %s. " UNCHANGED "\n"
                            "      do: upgrade galera-lease there, and restart its sidecar. If that member "
                            "is gone: {forget --member %s}",
                            m->member.name, m->sidecar, what, m->member.name);
    }
    return r;
}

int files_verify_versions(const struct config *c, struct blocking *db, bool sidecar_runs)
{
    return verify_versions(c, db, sidecar_runs, 3, "sync files");
}

int files_verify_partial_restore(const struct config *c, struct blocking *db)
{
    return verify_versions(c, db, true, 4, "restore with --path, only a whole snapshot");
}
