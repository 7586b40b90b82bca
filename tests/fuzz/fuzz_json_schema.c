/* JSON Schema: parsing, references and comparisons. */
#include "tests/fuzz/format.h"

static const struct fuzz_sample SAMPLES[] = {
    {"{\"type\":\"object\",\"properties\":{\"a\":{\"enum\":[1.50,\"x\",[{}]]},\"b\":{\"$ref\":\"#"
     "\"}},"
     "\"patternProperties\":{\"^a+\":{\"minLength\":1}},\"additionalProperties\":false,"
     "\"required\":[\"a\"],\"dependencies\":{\"a\":[\"b\"],\"b\":{\"maxProperties\":2}}}",
     "{\"a\":1.5}"},
    {"{\"oneOf\":[{\"type\":\"integer\",\"multipleOf\":2e1},{\"not\":{\"maximum\":-0.5}}],"
     "\"if\":{\"const\":3},\"then\":false,\"else\":{\"anyOf\":[{\"pattern\":\"a|b\"},true]}}",
     "20"},
    {"{\"$schema\":\"/2020-12/\",\"$id\":\"a:/c/d\",\"prefixItems\":[{\"$ref\":\"../c/e#f\"}],"
     "\"$defs\":{\"~\":{\"$id\":\"e\",\"$dynamicAnchor\":\"f\",\"contains\":{\"$dynamicRef\":\"#"
     "f\"}}},"
     "\"allOf\":[{\"$ref\":\"#/%24defs/~0\"}],\"unevaluatedItems\":false,"
     "\"unevaluatedProperties\":{\"propertyNames\":{\"maxLength\":3}}}",
     "[null]"},
    {"{\"oneOf\":[{\"type\":\"null\"},{\"required\":[\"a\"]},{\"type\":\"array\"},"
     "{\"type\":\"integer\",\"format\":\"f\"},{\"type\":\"number\"}]}",
     "null"},
    {"{\"$schema\":\"/draft-04/\",\"items\":[{\"minimum\":1,\"exclusiveMinimum\":true}],"
     "\"additionalItems\":{\"$ref\":\"#/items/0\"},\"uniqueItems\":true,\"maxItems\":4}",
     "[2,\"\\u00e9\"]"},
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_format(SCHEMA_JSON, slice_of(data, size));
    return 0;
}

void fuzz_generate(struct rng *rng, struct buffer *out)
{
    fuzz_format_generate(SCHEMA_JSON, SAMPLES, ARRAY_COUNT(SAMPLES), rng, out);
}
