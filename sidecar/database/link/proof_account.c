#include "database/link/proof_account.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"

static bool digest(const char *salt, const char *password, uint8_t ret[static SHA256_DIGEST_LENGTH])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool ok = context && EVP_DigestInit_ex(context, EVP_sha256(), NULL) == 1 &&
              EVP_DigestUpdate(context, salt, strlen(salt)) == 1 &&
              EVP_DigestUpdate(context, password, strlen(password)) == 1 &&
              EVP_DigestFinal_ex(context, ret, NULL) == 1;

    EVP_MD_CTX_free(context);
    return ok;
}

bool proof_account_derive(const char *user, const char *password, struct proof_account *ret)
{
    uint8_t bytes[SHA256_DIGEST_LENGTH];
    char digits[PROOF_ACCOUNT_DIGITS + 1];

    if (!digest(PROOF_ACCOUNT_NAME_SALT, password, bytes))
        return false;
    format_hex(bytes, PROOF_ACCOUNT_DIGITS / 2, digits);
    snprintf(ret->user, sizeof ret->user, PROOF_ACCOUNT_PREFIX "%s_%s", user, digits);
    if (!digest(PROOF_ACCOUNT_PASSWORD_SALT, password, bytes))
        return false;
    EVP_EncodeBlock((uint8_t *)stpcpy(ret->password, PROOF_ACCOUNT_BEGINNING), bytes, sizeof bytes);
    explicit_bzero(bytes, sizeof bytes);
    return true;
}

void proof_account_wipe(struct proof_account *account)
{
    explicit_bzero(account, sizeof *account);
}
