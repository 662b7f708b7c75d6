#include "cli/setup/ca_file.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/output.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/unreadable.h"

#define HEADER          PLAN_FILE_HEADER "enable: the CA of the database servers.\n"
#define SOURCE_SIZE_MAX ((off_t)1024 * 1024)

static bool copy_certificates(FILE *from, FILE *to)
{
    bool copied = false;

    for (X509 *cert; (cert = PEM_read_X509_AUX(from, NULL, NULL, (void *)"")); X509_free(cert))
        copied = PEM_write_X509(to, cert) || copied;
    ERR_clear_error(); /* the end of the file counts as an error */
    return copied;
}

/* Returns the text of the copy, or NULL and the reason. The server may name any path, also a device. */
static char *read_certificates(const char *path, const char **ret_reason)
{
    struct stat st;
    char *text = NULL;
    size_t size;

    *ret_reason = "it is not a regular file of at most 1 MB";
    if (stat(path, &st) == 0 && (!S_ISREG(st.st_mode) || st.st_size > SOURCE_SIZE_MAX))
        return NULL;
    FILE *to = open_memstream(&text, &size);

    *ret_reason = strerror(ENOMEM);
    if (!to)
        return NULL;
    FILE *from = fopen(path, "re");

    *ret_reason = from ? "it has no certificate in PEM form" : strerror(errno);
    bool copied = from && fputs(HEADER, to) >= 0 && copy_certificates(from, to);

    if (!from || ferror(from))
        unreadable_note(path, errno);
    if (from)
        fclose(from);
    if (fclose(to) == 0 && copied)
        return text;
    free(text);
    return NULL;
}

bool ca_file_same(const char *a, const char *b)
{
    const char *reason;
    _cleanup_(freep) char *first = read_certificates(a, &reason);
    _cleanup_(freep) char *second = read_certificates(b, &reason);

    return first && second && strcmp(first, second) == 0;
}

bool ca_file_is_generated(const char *path)
{
    const char *reason;
    _cleanup_(freep) char *text = read_certificates(path, &reason);
    _cleanup_(fclosep) FILE *f = text ? fmemopen(text, strlen(text), "r") : NULL;
    X509 *cert = f ? PEM_read_X509(f, NULL, NULL, NULL) : NULL;
    char subject[256] = "";

    if (cert)
        X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject);
    X509_free(cert);
    return strstr(subject, "_Auto_Generated_CA_Certificate");
}

int ca_file_plan(struct plan *plan, const char *directory, const char *lease, const char *from,
                 char ret_path[CONFIG_PATH_MAX])
{
    const char *reason;
    _cleanup_(freep) char *text = read_certificates(from, &reason);

    if (!text)
        return output_fail(
            CLI_FAILED, "the CA file %s cannot be used: %s. Name another with --tls-ca. Nothing was changed",
            from, reason);
    snprintf(ret_path, CONFIG_PATH_MAX, "%sca.pem", directory);
    if (fsio_exists(ret_path) && !ca_file_same(from, ret_path))
        snprintf(ret_path, CONFIG_PATH_MAX, "%s%s-ca.pem", directory, lease);
    if (!ca_file_same(from, ret_path))
        plan_write(plan, ret_path, text);
    return CLI_OK;
}
