/* Preloaded: refuses short passwords, salts and keys, as OpenSSL 4 does in FIPS mode. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

int PKCS5_PBKDF2_HMAC(const char *password, int size, const unsigned char *salt, int salt_size,
                      int iterations, const EVP_MD *hash, int out_size, unsigned char *out)
{
    typeof(PKCS5_PBKDF2_HMAC) *real = dlsym(RTLD_NEXT, "PKCS5_PBKDF2_HMAC");
    if (salt_size < 16 || (size < 0 ? (int)strlen(password) : size) < 8)
        return 0;
    return real(password, size, salt, salt_size, iterations, hash, out_size, out);
}

unsigned char *HMAC(const EVP_MD *hash, const void *key, int key_size, const unsigned char *text,
                    size_t size, unsigned char *out, unsigned *out_size)
{
    typeof(HMAC) *real = dlsym(RTLD_NEXT, "HMAC");
    return key_size < 14 ? nullptr : real(hash, key, key_size, text, size, out, out_size);
}
