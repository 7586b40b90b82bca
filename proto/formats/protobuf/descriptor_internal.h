/* The field numbers of google.protobuf.FileDescriptorProto and its parts. */
#pragma once

enum {
    DECL_NAME = 1,

    FILE_PACKAGE = 2,
    FILE_IMPORT = 3,
    FILE_MESSAGE = 4,
    FILE_ENUM = 5,
    FILE_SERVICE = 6,
    FILE_EXTENSION = 7,
    FILE_OPTIONS = 8,
    FILE_PUBLIC_IMPORT = 10,
    FILE_WEAK_IMPORT = 11,
    FILE_SYNTAX = 12,

    MESSAGE_FIELD = 2,
    MESSAGE_NESTED = 3,
    MESSAGE_ENUM = 4,
    MESSAGE_EXTENSION_RANGE = 5,
    MESSAGE_EXTENSION = 6,
    MESSAGE_OPTIONS = 7,
    MESSAGE_ONEOF = 8,
    MESSAGE_RESERVED_RANGE = 9,
    MESSAGE_RESERVED_NAME = 10,

    FIELD_EXTENDEE = 2,
    FIELD_NUMBER = 3,
    FIELD_LABEL = 4,
    FIELD_TYPE = 5,
    FIELD_TYPE_NAME = 6,
    FIELD_DEFAULT = 7,
    FIELD_OPTIONS = 8,
    FIELD_ONEOF = 9,
    FIELD_JSON_NAME = 10,
    FIELD_PROTO3_OPTIONAL = 17,

    ONEOF_OPTIONS = 2,

    RANGE_START = 1,
    RANGE_END = 2, /* in a message it is exclusive, in an enum inclusive */
    RANGE_OPTIONS = 3,

    ENUM_CONSTANT = 2,
    ENUM_OPTIONS = 3,
    ENUM_RESERVED_RANGE = 4,
    ENUM_RESERVED_NAME = 5,

    CONSTANT_NUMBER = 2,
    CONSTANT_OPTIONS = 3,

    SERVICE_METHOD = 2,
    SERVICE_OPTIONS = 3,

    METHOD_TYPES = 2, /* of the request; the next number is for the response */
    METHOD_OPTIONS = 4,
    METHOD_STREAMS = 5, /* likewise */

    OPTION_MAP_ENTRY = 7,
    OPTION_JSON_CONFLICTS = 11,
    OPTION_PACKED = 2,
    OPTION_ALLOW_ALIAS = 2,
};
