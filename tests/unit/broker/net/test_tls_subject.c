/* Subjects as Java writes them. */
#include <openssl/crypto.h>
#include <stdlib.h>

#include "broker/core/net/tls_subject.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

/* The name in DER, and what Java 17 prints for it. */
static const struct {
    const char *der;
    const char *text;
} NAMES[] = {
    {"3030310b300906035504061302444531133011060355040a0c0a41636d652c20496e632e310c300a"
     "06035504030c03776562",
     "CN=web,O=Acme\\, Inc.,C=DE"},
    {"305831133011060a0992268993f22c64011916036f726731143012060a0992268993f22c64011916"
     "0461636d6531153013060a0992268993f22c6401010c05616c6963653114301206035504030c0b41"
     "6c69636520536d697468",
     "CN=Alice Smith,UID=alice,DC=acme,DC=org"},
    {"3075310b300906035504060c024445310f300d06035504080c0642617965726e3111300f06035504"
     "070c084dc3bc6e6368656e3113301106035504090c0a416d20506c61747a2031310e300c06035504"
     "0a0c05c3842bc396310c300a060355040b0c03613d62310f300d06035504030c06783b793c7a3e",
     "CN=x\\;y\\<z\\>,OU=a\\=b,O=Ä\\+Ö,STREET=Am Platz 1,L=München,ST=Bayern,C=DE"},
    {"3033310d300b060355040a0c0441636d65310c300a06035504030c037765623114301206092a8648"
     "86f70d01090116056140622e63",
     "1.2.840.113549.1.9.1=#16056140622e63,CN=web,O=Acme"},
    {"3069310c300a06035504030c03776562310b3009060355040513023132310e300c06035504040c05"
     "536d697468310a3008060355042a0c0141310b3009060355040c0c024472310a3008060355042e13"
     "0171310b3009060355042c0c024a72310a300806032a03040c0176",
     "1.2.3.4=#0c0176,2.5.4.44=#0c024a72,2.5.4.46=#130171,"
     "2.5.4.12=#0c024472,2.5.4.42=#0c0141,2.5.4.4=#0c05536d697468,2.5.4.5=#13023132,CN=web"},
    {"3011310f300d06035504030c06202377656220", "CN=\\ \\#web\\ "},
    {"300f310d300b06035504030c0423776562", "CN=\\#web"},
    {"300d310b300906035504030c022020", "CN=\\ \\ "},
    {"3011310f300d06035504030c06615c62226322", "CN=a\\\\b\\\"c\\\""},
    {"300e310c300a06035504030c03610062", "CN=a\\00b"},
    {"300f310d300b06035504030c04610a620d", "CN=a\012b\\\015"},
    {"300b3109300706035504030c00", "CN="},
    {"302731163008060355040b0c0178300a06035504030c03776562310d300b060355040a0c0441636d"
     "65",
     "O=Acme,OU=x+CN=web"},
    {"30233121301f06035504031c180000004d000000fc0000006c0000006c0000006500000072",
     "CN=#1c180000004d000000fc0000006c0000006c0000006500000072"},
    {"30153113301106035504030c0ae697a5e69cacf09f9880", "CN=日本😀"},
    {"30183116301406035504030c0d612f623a633f642a657c667e67", "CN=a/b:c?d*e|f~g"},
    {"300d310b3009060355040303020102", "CN=#03020102"},
    {"300d310b3009060355040312023132", "CN=#12023132"},
    {"3000", ""},
};

static char *text_of(const char *der)
{
    long size;
    unsigned char *bytes = OPENSSL_hexstr2buf(der, &size);
    const unsigned char *at = bytes;
    X509_NAME *name = d2i_X509_NAME(nullptr, &at, size);
    if (name == nullptr)
        fail_msg("%s is no name", der);
    struct buffer text = {0};
    tls_subject_text(name, &text);
    char *out = slice_to_text(buffer_slice(&text));
    buffer_deinit(&text);
    X509_NAME_free(name);
    OPENSSL_free(bytes);
    return out;
}

TEST(names_are_written_as_java_does)
{
    FOR_EACH (n, NAMES, ARRAY_COUNT(NAMES)) {
        char *text = text_of(n->der);
        assert_string_equal(text, n->text);
        free(text);
    }
}

/* Java prints U+FFFD for each byte that is not UTF-8. */
TEST(names_that_are_not_utf8_stay_different)
{
    char *text = text_of("3011310f300d060355040314064dfc6c6c6572");
    assert_string_equal(text, "CN=#14064dfc6c6c6572");
    free(text);
}
