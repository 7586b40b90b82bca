/* The pure parts of the S3 store. AWS's addresses are only text here. */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/features/tier/store/addresses.h"
#include "broker/features/tier/store/profile.h"
#include "broker/features/tier/store/s3_internal.h"
#include "broker/features/tier/store/sigv4.h"
#include "broker/features/tier/store/xml.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

static const char *place(const char *url, const char *endpoint, const char *region)
{
    static char text[2048];
    struct bucket b;
    if (!address_of_bucket(url, &b) || !address_set_host(&b, endpoint, region))
        return "refused";
    snprintf(text, sizeof(text), "%s://%s%s/%s", b.scheme, b.host, b.path, b.prefix);
    return text;
}

/* The second query hides all algorithms, as if only the FIPS provider were loaded. */
TEST(an_upload_has_its_checksum_in_fips_mode)
{
    static const char *const QUERIES[] = {"fips=yes", "provider=fips", ""};
    struct store_part part = {.bytes = (const uint8_t *)"abc", .size = 3};
    FOR_EACH (query, QUERIES, ARRAY_COUNT(QUERIES)) {
        char header[S3_MD5_SIZE];
        int64_t bytes;
        assert_int_equal(EVP_set_default_properties(nullptr, *query), 1);
        assert_int_equal(
            s3_body_digest(&(struct s3_request){.parts = &part, .parts_count = 1}, header, &bytes),
            0);
        assert_string_equal(header, "content-md5:kAFQmDzST7DWlj99KOF/cg==");
    }
}

TEST(the_bucket_is_in_the_host_name_only_for_aws_and_a_name_without_dots)
{
    static const char *const CASES[][4] = {
        {"s3://b", nullptr, "eu-west-1", "https://b.s3.eu-west-1.amazonaws.com/"},
        {"s3://b/p/q/", nullptr, "cn-north-1", "https://b.s3.cn-north-1.amazonaws.com.cn/p/q/"},
        {"s3://a.b/p", nullptr, "us-east-1", "https://s3.us-east-1.amazonaws.com/a.b/p/"},
        {"s3://b/p", "https://localhost:443/", "r", "https://localhost/b/p/"},
        {"s3://b/", "http://[::1]:9000", "r", "http://[::1]:9000/b/"},
        {"s3://b", "http://[::1]", "r", "http://[::1]/b/"},
        {"s3://b", "http://localhost/b", "r", "refused"},
        {"s3://b", "http://localhost:99999", "r", "refused"},
        {"s3://b", "localhost", "r", "refused"},
        {"s3://b/../c", nullptr, "r", "refused"},
        {"s3://b//c", nullptr, "r", "refused"},
        {"s3://b?x", nullptr, "r", "refused"},
        {"s3:///p", nullptr, "r", "refused"}};
    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++)
        assert_string_equal(place(CASES[i][0], CASES[i][1], CASES[i][2]), CASES[i][3]);
}

TEST(credentials_are_asked_for_where_the_sdks_ask)
{
    char url[ADDRESS_SIZE];
    address_of_sts(nullptr, "eu-west-1", url);
    assert_string_equal(url, "https://sts.eu-west-1.amazonaws.com/");
    address_of_instance(nullptr, nullptr, url);
    assert_string_equal(url, "http://169.254.169.254/latest");
    address_of_instance("http://localhost:1/", "IPv6", url);
    assert_string_equal(url, "http://localhost:1/latest");
    assert_true(address_of_container("/v2/x", "https://localhost/", url));
    assert_string_equal(url, "http://169.254.170.2/v2/x");
    assert_true(address_of_container(nullptr, "http://[::1]:80/x", url));
    assert_false(address_of_container(nullptr, "http://127.0.0.1.example/x", url));
    assert_false(address_of_container(nullptr, "http://127.0.0.1:1@example/x", url));
    assert_false(address_of_container(".example/x", nullptr, url));
}

static const char *endpoint_with(const char *variable, const char *value)
{
    static char text[ADDRESS_SIZE];
    setenv(variable, value, 1);
    const char *found = profile_endpoint("s3", "AWS_ENDPOINT_URL_S3", text, sizeof(text));
    return found != nullptr ? found : "AWS";
}

TEST(the_endpoint_is_the_one_that_the_sdks_take)
{
    char path[32];
    FILE *file = tmpfile();
    fputs("[profile a]\nendpoint_url = of-a\n[profile b]\nservices = own\nendpoint_url = of-b\n"
          "[services own]\ns3 =\n  endpoint_url = of-s3\nsts =\n  endpoint_url = of-sts\n",
          file);
    fflush(file);
    snprintf(path, sizeof(path), "/dev/fd/%d", fileno(file));
    clearenv();
    setenv("AWS_SHARED_CREDENTIALS_FILE", "/dev/null", 1);
    assert_string_equal(endpoint_with("AWS_CONFIG_FILE", path), "AWS");
    assert_string_equal(endpoint_with("AWS_PROFILE", "a"), "of-a");
    assert_string_equal(endpoint_with("AWS_PROFILE", "b"), "of-s3");
    assert_string_equal(endpoint_with("AWS_ENDPOINT_URL", "for-all"), "for-all");
    assert_string_equal(endpoint_with("AWS_ENDPOINT_URL_S3", "for-s3"), "for-s3");
    assert_string_equal(endpoint_with("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "True"), "AWS");
    fclose(file);
}

static const char *value_in(const char *variable, const char *text, const char *key)
{
    static char value[32];
    char path[32];
    FILE *file = tmpfile();
    fputs(text, file);
    fflush(file);
    snprintf(path, sizeof(path), "~/%d", fileno(file));
    setenv("HOME", "/dev/fd", 1);
    setenv(variable, path, 1);
    profile_get(key, value, sizeof(value));
    unsetenv(variable);
    fclose(file);
    return value;
}

TEST(a_profile_is_read_as_the_library_for_python_reads_it)
{
    const char *keys = "AWS_SHARED_CREDENTIALS_FILE", *config = "AWS_CONFIG_FILE";
    clearenv();
    assert_string_equal(value_in(keys, "[default]\nAWS_ACCESS_KEY_ID=Ab\n", "aws_access_key_id"),
                        "Ab");
    assert_string_equal(value_in(keys, "[default]\nregion: a=b\n", "region"), "a=b");
    assert_string_equal(value_in(keys, "[default]\nregion = a:b\n", "region"), "a:b");
    assert_string_equal(value_in(config, "[profile default]\nregion=a\n", "region"), "a");
    setenv("AWS_PROFILE", "my own", 1);
    assert_string_equal(value_in(config, "[profile  \"my own\"]\nregion=a\n", "region"), "a");
    assert_string_equal(value_in(config, "[my own]\nregion=a\n", "region"), "");
    assert_string_equal(value_in(keys, "[My own]\nregion=a\n", "region"), "");
}

TEST(a_query_is_encoded_as_it_is_signed)
{
    struct buffer out = {0};
    sigv4_encode(&out, SLICE("a/b c+=~_.-\xc3\xa4"));
    assert_true(slice_equals_text(buffer_slice(&out), "a%2Fb%20c%2B%3D~_.-%C3%A4"));
    buffer_deinit(&out);
}

TEST(an_element_counts_only_if_it_is_whole_and_fits)
{
    char text[8];
    struct slice xml =
        SLICE("<L a=\"b\"><KeyCount>2</KeyCount><Key/><Key>a&amp;&#x2B;&#47;</Key></L>");
    for (size_t size = 0; size < xml.size; size++)
        assert_true(slice_is_null(xml_find(slice_of(xml.data, size), "L")));
    struct slice rest = xml_find(xml, "L");
    assert_true(slice_equals_text(xml_next(&rest, "Key"), ""));
    assert_true(xml_text(rest, "Key", text, sizeof(text)));
    assert_string_equal(text, "a&+/");
    assert_false(xml_text(rest, "Key", text, 4));
    assert_false(xml_text(SLICE("<K>a\nb</K>"), "K", text, sizeof(text)));
    assert_false(xml_text(SLICE("<K>&amp</K>"), "K", text, sizeof(text)));
    assert_string_equal(text, "");
}
