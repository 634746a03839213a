/* SPDX-License-Identifier: Apache-2.0
 *
 * gRPC's server reflection. It needs no login, because it gives only leat.proto and health.proto,
 * which are the same at every gateway. Neither imports a file, so an answer has just one.
 * Tests: tests/apps/grpc/test_grpc.py.
 */
#include "grpc.h"
#include "reflection.pb-c.h"

#define FILE_COUNT  2u
#define PAUSE_BYTES (16u << 10) /* of unsent answers, at which further requests wait */

/* ccache 4.7 notices a change of an embedded file only because this comment names __TIME__. */
static const uint8_t descriptor_set[] = {
#embed "descriptors.pb"
};

static Reflection__Files *encoded;
static Reflection__File *files[FILE_COUNT];

bool reflection_start(void)
{
    encoded = reflection__files__unpack(NULL, sizeof(descriptor_set), descriptor_set);
    if (!encoded)
        return false;
    LEAT_ASSERT(encoded->n_files == FILE_COUNT);
    for (size_t i = 0; i < FILE_COUNT; i++) {
        files[i] = reflection__file__unpack(NULL, encoded->files[i].len, encoded->files[i].data);
        if (!files[i])
            return false;
        LEAT_ASSERT(files[i]->n_services == 1);
    }
    return true;
}

void reflection_stop(void)
{
    for (size_t i = 0; i < FILE_COUNT; i++)
        reflection__file__free_unpacked(files[i], NULL);
    reflection__files__free_unpacked(encoded, NULL);
}

/* ---- symbols. Each function takes one that is relative to its scope. ---- */

/* What follows the scope's name and a dot, or NULL. */
static const char *symbol_within(const char *symbol, const char *scope)
{
    size_t length = strlen(scope);
    return strncmp(symbol, scope, length) == 0 && symbol[length] == '.' ? symbol + length + 1
                                                                        : NULL;
}

static bool names_have(Reflection__Name *const *names, size_t count, const char *symbol)
{
    for (size_t i = 0; symbol && i < count; i++) {
        if (strcmp(names[i]->name, symbol) == 0)
            return true;
    }
    return false;
}

/* A service is the scope of its methods, but an enum's values lie beside it. */
static bool groups_have(Reflection__Group *const *groups, size_t count, bool are_scopes,
                        const char *symbol)
{
    for (size_t i = 0; i < count; i++) {
        const Reflection__Group *group = groups[i];
        if (strcmp(group->name, symbol) == 0 ||
            names_have(group->members, group->n_members,
                       are_scopes ? symbol_within(symbol, group->name) : symbol))
            return true;
    }
    return false;
}

/* No type of the two files has a type within it. */
static bool types_have(const Reflection__File *file, bool with_members, const char *symbol)
{
    for (size_t i = 0; i < file->n_types; i++) {
        const Reflection__Type *type = file->types[i];
        const char *member = with_members ? symbol_within(symbol, type->name) : NULL;
        LEAT_ASSERT(type->n_types == 0);
        if (strcmp(type->name, symbol) == 0 || names_have(type->fields, type->n_fields, member) ||
            names_have(type->oneofs, type->n_oneofs, member) ||
            (member && groups_have(type->enums, type->n_enums, false, member)))
            return true;
    }
    return false;
}

static bool file_answers(const Reflection__File *file, const Reflection__Request *request)
{
    const char *symbol;
    switch (request->kind_case) {
    case REFLECTION__REQUEST__KIND_FILE_NAME:
        return strcmp(file->name, request->file_name) == 0;
    case REFLECTION__REQUEST__KIND_SYMBOL:
        symbol = symbol_within(request->symbol, file->package);
        return symbol && (types_have(file, true, symbol) ||
                          groups_have(file->enums, file->n_enums, false, symbol) ||
                          groups_have(file->services, file->n_services, true, symbol));
    case REFLECTION__REQUEST__KIND_EXTENSIONS_OF:
        symbol = symbol_within(request->extensions_of, file->package);
        return symbol && types_have(file, false, symbol);
    default:
        return false;
    }
}

/* ---- answers ---- */

static void services_send(struct stream *stream, Reflection__Response response)
{
    char texts[FILE_COUNT][64];
    Reflection__Name names[FILE_COUNT], *list[FILE_COUNT];
    Reflection__Services services = REFLECTION__SERVICES__INIT;
    for (size_t i = 0; i < FILE_COUNT; i++) {
        (void)snprintf(texts[i], sizeof(texts[i]), "%s.%s", files[i]->package,
                       files[i]->services[0]->name);
        list[i] = &names[i];
        reflection__name__init(list[i]);
        names[i].name = texts[i];
    }
    services.n_services = FILE_COUNT;
    services.services = list;
    response.kind_case = REFLECTION__RESPONSE__KIND_SERVICES;
    response.services = &services;
    stream_send(stream, &response.base);
}

static void lookup_send(struct stream *stream, Reflection__Response response)
{
    const Reflection__Request *request = response.request;
    Reflection__Files found = REFLECTION__FILES__INIT;
    Reflection__Name type = REFLECTION__NAME__INIT;
    Reflection__Error error = REFLECTION__ERROR__INIT;
    size_t place = 0;
    while (place < FILE_COUNT && !file_answers(files[place], request))
        place++;
    if (place == FILE_COUNT) {
        bool is_empty = request->kind_case == REFLECTION__REQUEST__KIND__NOT_SET;
        error.status = is_empty ? STATUS_INVALID_ARGUMENT : STATUS_NOT_FOUND;
        error.text = is_empty ? (char *)"the request asks for nothing"
                              : (char *)"that is not in leat.proto or health.proto";
        response.kind_case = REFLECTION__RESPONSE__KIND_ERROR;
        response.error = &error;
    } else if (request->kind_case == REFLECTION__REQUEST__KIND_EXTENSIONS_OF) {
        type.name = request->extensions_of;
        response.kind_case = REFLECTION__RESPONSE__KIND_EXTENSIONS_OF;
        response.extensions_of = &type;
    } else {
        found.n_files = 1;
        found.files = &encoded->files[place];
        response.kind_case = REFLECTION__RESPONSE__KIND_FILES;
        response.files = &found;
    }
    stream_send(stream, &response.base);
}

static void on_drained(struct stream *stream)
{
    if (stream_unsent_bytes(stream) >= PAUSE_BYTES)
        return;
    stream->drained = NULL;
    stream_park(stream, &grpc.due);
    gateway_wake();
}

/* The stream may be idle for --timeout-ms. */
void reflection_serve(struct stream *stream)
{
    while (stream_unsent_bytes(stream) < PAUSE_BYTES) {
        Reflection__Response response = REFLECTION__RESPONSE__INIT;
        if (stream->is_at_eof && stream->taken_bytes == stream->input.length) {
            stream_succeed(stream);
            return;
        }
        response.request = stream_peek(stream, &reflection__request__descriptor);
        if (!response.request)
            return;
        response.host = response.request->host;
        if (response.request->kind_case == REFLECTION__REQUEST__KIND_SERVICES)
            services_send(stream, response);
        else
            lookup_send(stream, response);
        stream_take(stream);
        stream->patience_ms = now_ms() + grpc.timeout_ms;
    }
    stream->drained = on_drained;
}
