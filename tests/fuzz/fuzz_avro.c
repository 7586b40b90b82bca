/* Avro schemas and records. */
#include "tests/fuzz/format.h"

#define TEXT(...) #__VA_ARGS__

/* clang-format off */
static const struct fuzz_sample SAMPLES[] = {
    {TEXT({"type":"record","name":"a.R","aliases":["Q",".Q"],"x":1.50,"fields":[
        {"name":"n","type":["null","R"],"default":null},
        {"name":"s","type":"string","aliases":["t"],"order":"ignore"}]}),
     TEXT({"n":{"s":"\\ and more"},"s":""})},
    {TEXT({"type":"record","name":"R","fields":[{"name":"s","type":"E","default":"B"},
        {"name":"e","type":{"type":"enum","name":"E","symbols":["A","B"],"default":"A"}},
        {"name":"f","type":"float","default":"1e9"},{"name":"b","type":"bytes","default":"é"}]}),
     TEXT({"e":"A"})},
    {TEXT({"type":"map","values":["boolean","long","double",{"type":"array","items":"null"}]}),
     TEXT({"a":true,"b":-9007199254740993,"c":0.001,"d":[null],"e":{"double":"NaN"}})},
    {TEXT({"type":"array","items":
        {"type":"bytes","logicalType":"decimal","precision":40,"scale":3}}),
     TEXT([-0.001,"12e30",123456789012345678901234567890.5])},
    {TEXT({"type":"array","items":[{"type":"int","logicalType":"date"},
        {"type":"long","logicalType":"timestamp-micros"}]}),
     TEXT(["0001-01-01","9999-12-31T23:59:59.999+01:00"])},
    {TEXT({"type":"array","items":[{"type":"fixed","name":"U","size":16,"logicalType":"uuid"},
        {"type":"fixed","name":"D","size":12,"logicalType":"duration"}]}),
     TEXT(["01234567-89ab-cdef-0123-456789abcdef",{"months":1,"days":2,"milliseconds":3}])},
    {TEXT({"type":"array","items":["int","long","string","bytes",{"type":"map","values":"int"},
        {"type":"record","name":"A","fields":[{"name":"int","type":"int","default":1}]},
        {"type":"record","name":"B","fields":[{"name":"int","type":["A","int"]}]}]}),
     TEXT([1e3,{"long":1},{"bytes":"YQ=="},{"map":{"int":1}},{"A":{}},{"B":{"int":{"A":{}}}}])},
    {"/* a */ \"bytes\" // b", TEXT("aGk=")},
};
/* clang-format on */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_format(SCHEMA_AVRO, slice_of(data, size));
    return 0;
}

void fuzz_generate(struct rng *rng, struct buffer *out)
{
    fuzz_format_generate(SCHEMA_AVRO, SAMPLES, ARRAY_COUNT(SAMPLES), rng, out);
}
