/* Fuzzes the registry's routes together with its state machine. Each line of the input is a method,
 * a target and a body, with blanks between them. The method COPY is a mirror's POST. */
#include "broker/features/registry/routes.h"
#include "coord/image/image_list.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"
#include "tests/fuzz/fuzz.h"

/* Nothing has changed since the decision. So a refusal would make a node try for ever. */
static int64_t command_apply(struct metadata *m, int64_t index, const struct buffer *command)
{
    struct buffer batch = {0}, entry = {0};
    struct changes changes = {0};
    struct command_results results = {0};
    struct arena arena;
    struct slice bytes = buffer_slice(command);
    command_batch_encode(&batch, &(struct command_batch){
                                     .sequence = index, .commands = &bytes, .commands_count = 1});
    bytes = buffer_slice(&batch);
    command_entry_encode(&entry, &bytes, 1);
    arena_init(&arena, 0);
    metadata_apply(m, index, buffer_slice(&entry), &arena, &changes, &results);
    const struct command_result *result = results.list.items;
    CHECK(result->error_code == ERR_NONE || result->error_code == ERR_POLICY_VIOLATION);
    int64_t id = command_value_int64(result->value);
    arena_deinit(&arena);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    buffer_deinit(&batch);
    buffer_deinit(&entry);
    return id;
}

static void tables_check(const struct image *img)
{
    int uses = 0;
    for (const struct image_schema *s = nullptr;
         (s = image_seek_row(img, TABLE_schemas, s, ROW_AFTER)) != nullptr;) {
        const struct schema_version *use = schemas_uses(img, s, SLICE_NULL, nullptr);
        CHECK(use != nullptr &&
              s->id <= schemas_subject(img, subject_prefix(use->subject)).last_id);
        for (; use != nullptr; use = schemas_uses(img, s, SLICE_NULL, use), uses++) {
            const struct schema_version *v = schemas_version(img, use->subject, use->version);
            CHECK(v != nullptr && v->id == s->id && v->deleted == use->deleted);
        }
    }
    CHECK(uses == image_rows_count(img, TABLE_schema_versions));
    CHECK(image_rows_count(img, TABLE_schema_keys) ==
          SCHEMA_KEYS * image_rows_count(img, TABLE_schemas));
}

static void line_run(struct registry *r, struct metadata *m, int64_t index, struct slice line)
{
    struct registry_request request = {.user = SLICE("user"), .address = SLICE("::1")};
    struct slice word;
    if (!slice_next(&line, ' ', &word) || !slice_next(&line, ' ', &request.target))
        return;
    char *method = slice_to_text(word);
    request.mirrors = strcmp(method, "COPY") == 0;
    request.method = request.mirrors ? "POST" : method;
    request.body = slice_is_null(line) ? SLICE("") : line;
    struct decision d = {.r = r, .request = &request, .img = metadata_image(m)};
    decision_make(&d);
    if (d.code == 0 && d.command.size > 0) {
        int64_t id = command_apply(m, index, &d.command);
        image_unref(d.img);
        d.img = metadata_image(m);
        if (d.new_version != 0)
            decision_put_registered(&d, id);
    }
    bool bare = decision_seal(&d) == 200 &&
                memmem(request.target.data, request.target.size, "/schema", 7) != nullptr;
    CHECK(bare || json_read(&d.arena, buffer_slice(&d.out)) != nullptr);
    tables_check(d.img);
    decision_deinit(&d);
    free(method);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct config CONFIG = {
        .numbers = {[CONFIG_REGISTRY_BYTES] = 1 << 20, [CONFIG_REGISTRY_CACHE_BYTES] = 20000}};
    struct registry *r = registry_new(&(struct services){.config = &CONFIG});
    struct metadata *m = metadata_new();
    struct slice rest = slice_of(data, size), line;
    struct buffer form = {0};
    struct form_cluster c = {SLICE("cluster"), .level = LEVEL_NOW};
    command_apply(m, 1, command_encode_form_cluster(&form, &c));
    buffer_deinit(&form);
    for (int64_t index = 2; slice_next(&rest, '\n', &line); index++)
        line_run(r, m, index, line);
    metadata_free(m);
    registry_free(r);
    return 0;
}

#define PICK(rng, list) (list)[rng_below(rng, ARRAY_COUNT(list))]

/* In a line, $ stands for a subject, # for a number, and @ for a schema. */
void fuzz_generate(struct rng *rng, struct buffer *out)
{
    static const char *const SUBJECTS[] = {"a", "b", ":.c:a", ":.:a"}, *const NUMBERS[] = {"1", "1",
                                                                                           "2", "3",
                                                                                           "-1"};
    static const char *const SCHEMAS[] = {
        "\"schema\":\"\\\"int\\\"\"", "\"schema\":\"[\\\"long\\\"]\"",
        "\"schema\":\"{\\\"type\\\":\\\"int\\\",\\\"a\\\":1,\\\"b\\\":2}\"",
        "\"schema\":\"{\\\"type\\\":\\\"int\\\",\\\"b\\\":2,\\\"a\\\":1}\"",
        "\"schema\":\"package p;\",\"schemaType\":\"PROTOBUF\""};
    static const char *const LINES[] = {
        "POST /subjects/$/versions {@}",
        "POST /subjects/$/versions {@,\"metadata\":{\"tags\":{\"t\":[\"#\",\"#\"]}}}",
        "POST /subjects/$/versions {@,\"metadata\":{\"properties\":{\"k\":\"#\"}},\"id\":#}",
        ("COPY /subjects/$/versions?normalize=true {@,\"id\":#,\"version\":#,"
         "\"references\":[{\"name\":\"#\",\"subject\":\"$\",\"version\":#}]}"),
        "COPY /subjects/$/versions {@,\"id\":#,\"deleted\":true,\"ts\":#}",
        "POST /subjects/$/versions {@,\"version\":#,\"propagateSchemaTags\":true}",
        "POST /subjects/$/versions {@,\"metadata\":{\"properties\":{\"confluent:version\":#}}}",
        ("POST /subjects/$/versions?format=serialized {@,\"references\":[{\"name\":\"n\","
         "\"subject\":\"$\",\"version\":#},{\"name\":\"n\",\"subject\":\"$\",\"version\":#}]}"),
        "POST /subjects/$?deleted=true {@}",
        "POST /compatibility/subjects/$/versions/#?verbose=true {@}",
        "DELETE /subjects/$",
        "DELETE /subjects/$?permanent=true",
        "DELETE /subjects/$/versions/#",
        "DELETE /subjects/$/versions/#?permanent=true",
        "DELETE /mode/$",
        "DELETE /mode?recursive=true",
        "DELETE /contexts/.c",
        "PUT /config/$ {\"compatibility\":null,\"compatibilityPolicy\":\"STRICT\"}",
        "PUT /config/$ {\"validateNewSchemas\":false,\"compatibilityPolicy\":\"LENIENT\"}",
        "GET /config/$?defaultToGlobal=true",
        "GET /schemas/ids/#?subject=$&referenceFormat=qualified&findTags=*",
        "GET /contexts/:.:/subjects/$/versions/latest",
        "GET /schemas?lifecycle=NONE&ruleType=",
        "PUT /mode/$ {\"mode\":\"IMPORT\"}",
        "PUT /config/$ {\"compatibility\":\"FULL_TRANSITIVE\"}",
        "GET /schemas?subjectPrefix=:*:&offset=#",
        "GET /schemas/guids/ef524ea1b91e73173d938ade36c1db32?subject=$", /* of "int" */
        "GET /schemas/guids/ef524ea1b91e73173d938ade36c1db32/ids",
        "GET /contexts?contextPrefix=.c",
        "GET /contexts/.c/subjects",
        "GET /schemas/ids/#/versions?subject=$",
        "GET /subjects/$/versions/#/referencedby",
        "GET /subjects/$/metadata?key=k&value=#"};
    for (int i = 0; i < 40; i++) {
        for (const char *c = PICK(rng, LINES); *c != '\0'; c++)
            buffer_printf(out, "%s",
                          *c == '$'   ? PICK(rng, SUBJECTS)
                          : *c == '#' ? PICK(rng, NUMBERS)
                          : *c == '@' ? PICK(rng, SCHEMAS)
                                      : (char[]){*c, '\0'});
        buffer_printf(out, "\n");
    }
}
