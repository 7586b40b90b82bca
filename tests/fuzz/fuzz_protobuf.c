/* Fuzzes Protobuf: text with records, and descriptors. */
#include "proto/base/base64.h"
#include "tests/fuzz/format.h"
#include "tests/fuzz/kinds.h"

static const struct fuzz_sample SAMPLES[] = {
    {"syntax='proto3';package a.b;message M{int64 i=1;repeated sint32 r=2;map<string,M> m=3;"
     "oneof o{N n=4;bytes b=5;}optional E e=6;map<bool,float> f=7;message N{fixed64 x=1;}"
     "reserved 9 to 11,20;reserved 'z';}enum E{Z=0;Y=-1;reserved 5 to max;}"
     "service S{rpc C(stream M)returns(.a.b.M.N){option deprecated=true;}}",
     "{\"i\":\"-5\",\"r\":[1,-2],\"m\":{\"k\":{\"b\":\"AQ==\"}},\"n\":{\"x\":1e3},\"e\":\"Y\","
     "\"f\":{\"true\":1.5}}"},
    {"message M{required string s=1[default='a\\x01\\u00e9',json_name='t'];/* c */"
     "repeated group G=2{optional double d=1[default=-inf];}repeated uint32 p=3[packed=true];"
     "extensions 100 to max;}extend M{optional M x=100;}// c",
     "{\"s\":\"a\",\"g\":[{\"d\":0.5}],\"p\":[1,2],\"[x]\":{\"t\":{\"base64\":\"/w==\"}}}"},
    {"import 'google/protobuf/descriptor.proto';option java_package='p';"
     "message O{repeated int32 a=1[(o)={a:[1,0x2] o<[x]:A>},(o).o.f=1e3,(u).v=[1,'w']];"
     "optional O o=2[(confluent.field_meta)={params:[{key:'k',value:'v'}]}];optional float f=3;"
     "extensions 8,9[verification=UNVERIFIED];}enum E{option allow_alias=true;B=1;A=1;}"
     "extend O{optional E x=9;}extend google.protobuf.FieldOptions{optional O o=5000;}",
     "{\"o\":{\"[x]\":1}}"},
    {"syntax='proto3';package google.protobuf;import 'google/protobuf/any.proto';"
     "import 'google/protobuf/struct.proto';import 'google/protobuf/duration.proto';"
     "import public 'google/protobuf/timestamp.proto';import 'google/protobuf/field_mask.proto';"
     "message M{Any a=1;Value v=2;Duration d=3;Timestamp t=4;FieldMask f=5;}",
     "{\"a\":{\"@type\":\"t/google.protobuf.M\",\"d\":\"-1.5s\"},\"v\":{\"k\":[1,null,\"s\"]},"
     "\"t\":\"2024-02-29T13:05:00.250Z\",\"f\":\"aB,c\"}"},
    {"syntax='proto3';package google.type;import 'google/type/date.proto';"
     "import 'google/type/timeofday.proto';import 'confluent/type/decimal.proto';"
     "message M{Date d=1;TimeOfDay t=2;repeated confluent.type.Decimal n=3;}",
     "{\"d\":\"2024-02-29\",\"t\":\"13:05:00\",\"n\":[-12.50,123456789012345678901e5]}"},
    {"import 'google/protobuf/descriptor.proto';import 'google/protobuf/any.proto';"
     "import 'google/protobuf/struct.proto';option(a)={[t.u/A]{# c\n v{}}};"
     "message A{optional google.protobuf.Value v=1;map<string,bool> m=2;}"
     "message B{optional google.protobuf.Value v=1;map<string,bool> m=2;reserved 9 to 2000000000;}"
     "extend google.protobuf.FileOptions{optional google.protobuf.Any a=5000;}",
     "{\"@type\":\"B\",\"v\":{\"@google.protobuf.Value\":{\"number_value\":\"NaN\"}},"
     "\"m\":[{\"key\":{\"base64\":\"/w==\"},\"value\":true}]}"},
    {"package google.protobuf;import 'google/protobuf/struct.proto';option deprecated=true;"
     "message FeatureSet{optional Edition e=1;optional Struct s=2;}enum Edition{EDITION_MAX=1;}",
     "{\"e\":1,\"s\":{\"@google.protobuf.Struct\":{\"fields\":{\"@google.protobuf.Value\":1}}}}"},
    {"package google.protobuf;import 'google/protobuf/descriptor.proto';"
     "message M{optional FeatureSet f=1;optional FileOptions o=2;}message FeatureSet{}",
     "{\"f\":{},\"o\":{\"features\":{\"enum_type\":1}}}"},
};

static void read_text(struct slice input)
{
    fuzz_format(SCHEMA_PROTOBUF, input);
}

static void generate_text(struct rng *rng, struct buffer *out)
{
    fuzz_format_generate(SCHEMA_PROTOBUF, SAMPLES, ARRAY_COUNT(SAMPLES), rng, out);
}

/* The input is the descriptor's bytes, since changes to base64 would rarely get far. */
static void read_descriptor(struct slice bytes)
{
    struct buffer text = {0};
    base64_append(&text, bytes);
    read_text(buffer_slice(&text));
    buffer_deinit(&text);
}

static void generate_descriptor(struct rng *rng, struct buffer *out)
{
    struct schema_source source = {
        .type = SCHEMA_PROTOBUF,
        .text = slice_from_text(SAMPLES[rng_below(rng, ARRAY_COUNT(SAMPLES))].schema)};
    struct buffer text = {0};
    struct schema *s = schema_parse(&source, &text);
    CHECK(s != nullptr);
    schema_print(s, SCHEMA_SERIALIZED, &text);
    CHECK(base64_decode(buffer_slice(&text), out));
    schema_free(s);
    buffer_deinit(&text);
}

static const struct fuzz_kind KINDS[] = {
    {read_text, generate_text},
    {read_descriptor, generate_descriptor},
};
FUZZ_KINDS(KINDS)
