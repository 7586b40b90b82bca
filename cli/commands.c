/* The table of commands. */
#include "cli/commands.h"

#include "cli/args.h"

static const struct option TOPIC_LIST[] = {
    {'i', "internal", NULL, "also topics that Kafka made for itself"},
    {'n', "names", NULL, "only the names, one a line"},
    {0}};
static const struct option GROUP_LIST[] = {{'n', "names", NULL, "only the names, one a line"}, {0}};
static const struct option TOPIC_CREATE[] = {
    {'p', "partitions", "COUNT", "the cluster's num.partitions if not given"},
    {'r', "replicas", "COUNT", "the cluster's default.replication.factor if not given"},
    {'c', "config", "KEY=VALUE", "a setting of the topic; may come several times"},
    {0, "if-not-exists", NULL, "no error if it is there"},
    {0, "dry-run", NULL, "only ask whether it would be possible"},
    {0}};
static const struct option DRY_RUN[] = {
    {0, "dry-run", NULL, "only ask whether it would be possible"}, {0}};
static const struct option YES[] = {{'y', "yes", NULL, "do not ask"}, {0}};
static const struct option TOPIC_EMPTY[] = {
    {0, "dry-run", NULL, "only count the records, by their offsets"},
    {'y', "yes", NULL, "do not ask"},
    {0}};
static const struct option CONFIG_GET[] = {{'a', "all", NULL, "also what has its default"}, {0}};

static const struct option GROUP_RESET[] = {
    {0, "to", "WHERE",
     "beginning, end, OFFSET, -COUNT (before the end) or @TIME,\n"
     "as in @2026-02-14T10:30 or @-1h"},
    {0, "shift", "COUNT", "so many records on, or back: --shift -10"},
    {'t', "topic", "TOPIC[:0,1]", "only these partitions; may come several times"},
    {0, "dry-run", NULL, "only show the new offsets"},
    {'y', "yes", NULL, "do not ask"},
    {0}};

static const struct option PRODUCE[] = {
    {'K', "key-delimiter", "TEXT", "the key ends here, and the value follows"},
    {'k', "with-key", "KEY", "the key of records that have none of their own"},
    {'H', "header", "NAME=VALUE", "a header of each record; may come several times"},
    {'D', "delimiter", "TEXT", "what separates records, instead of \\n"},
    {'Z', "null", NULL, "keys and values that are empty are null"},
    {'l', "lines", NULL, "the files have lines; otherwise each file is one record"},
    {'p', "partition", "NUMBER", "this partition, whatever the key"},
    {'z', "compression", "CODEC", "gzip, snappy, lz4 or zstd"},
    {'c', "count", "COUNT", "stop after so many records"},
    {0}};
static const struct option CONSUME[] = {
    {'o', "offset", "WHERE",
     "beginning (the default), end, OFFSET, -COUNT (before the end),\n"
     "@TIME or @TIME:TIME, as in @2026-02-14:1h and @-1h:end"},
    {'e', "exit", NULL, "stop at the end"},
    {'c', "count", "COUNT", "stop after so many records"},
    {0, "timeout", "MS", "stop when no record came for so long"},
    {'p', "partition", "0,1,...", "only these partitions"},
    {'g', "group", "GROUP",
     "share the partitions with the group's other members, and go\n"
     "on where it stopped; where it never was, at the end, or at -o"},
    {'f', "format", "FORMAT",
     "%s value, %k key, %S %K their sizes, %h headers, %T time in ms,\n"
     "%d date, %t topic, %p partition, %o offset, \\n \\t \\xNN;\n"
     "%s{hex} {base64} {json}"},
    {'J', "envelope", NULL, "kcat's JSON; --json also keeps bytes that are no text"},
    {'K', "key-delimiter", "TEXT", "print the key, and this behind it"},
    {'D', "delimiter", "TEXT", "print this behind each record instead of \\n"},
    {'O', "offsets", NULL, "print offsets in front"},
    {'Z', "null", NULL, "print NULL where there is nothing"},
    {'u', "unbuffered", NULL, "write each record at once"},
    {'q', "quiet", NULL, "for kcat's sake"},
    {0}};

/* `acl remove` has all these options. `acl test` skips the first two, and the other commands skip
 * the first. */
static const struct option ACL[] = {
    {'y', "yes", NULL, "do not ask"},
    {0, "prefix", NULL, "the names stand for all that begin like them"},
    {'t', "topic", "TOPIC", "on this topic, or '*' for all; may come several times"},
    {'g', "group", "GROUP", "on this group"},
    {0, "transactional-id", "ID", "on this transactional id"},
    {0, "cluster", NULL, "on the cluster"},
    {0, "host", "ADDRESS", "for clients at this address"},
    {0}};

static const struct option EVENTS[] = {
    {'f', "follow", NULL, "go on, and print new events as they happen"},
    {'t', "topic", "TOPIC", "only those of this topic"},
    {'g', "group", "GROUP", "only those of this group"},
    {0, "broker", "BROKER", "only those of the broker with this id"},
    {'k', "kind", "EVENT,...", "only these kinds, such as leader,isr or config"},
    {0, "since", "TIME", "all from this time on, as in 2h or 2026-02-14T10:30"},
    {'n', "count", "COUNT", "so many of the newest; 50 without --since"},
    {0}};
static const struct option DUMP[] = {{0, "from", "OFFSET", "begin at this offset"},
                                     {0, "to", "OFFSET", "end before this offset"},
                                     {0}};
static const struct option WHY_TOPIC[] = {{'p', "partition", "NUMBER", "only this partition"}, {0}};

#define MANY INT16_MAX

const struct command COMMANDS[] = {
    {"topic", "list", "[TEXT]", 0, 1, TOPIC_LIST, "The topics, or those with TEXT in the name.",
     run_topic_list, false},
    {"topic", "describe", "TOPIC ...", 1, MANY, NULL, "Partitions, replicas, offsets and settings.",
     run_topic_describe, false},
    {"topic", "create", "TOPIC ...", 1, MANY, TOPIC_CREATE, "Makes topics.", run_topic_create,
     false},
    {"topic", "set", "TOPIC KEY=VALUE ...", 2, MANY, DRY_RUN,
     "Changes settings; \"KEY=\" goes back to the default.", run_topic_set, false},
    {"topic", "grow", "TOPIC COUNT", 2, 2, DRY_RUN, "Gives a topic more partitions.",
     run_topic_grow, false},
    {"topic", "empty", "TOPIC", 1, 1, TOPIC_EMPTY, "Deletes its records, and keeps the topic.",
     run_topic_empty, false},
    {"topic", "delete", "TOPIC ...", 1, MANY, YES, "Deletes topics with all their records.",
     run_topic_delete, false},
    {"produce", NULL, "TOPIC [FILE ...]", 1, MANY, PRODUCE,
     "Sends lines, files, or what consume --json printed.", run_produce, false},
    {"consume", NULL, "TOPIC ...", 1, MANY, CONSUME, "Prints records.", run_consume, false},
    {"dump", NULL, "FOLDER", 1, 1, DUMP, "Prints the records in a stray or a backup's folder.",
     run_dump, true},
    {"group", "list", "[TEXT]", 0, 1, GROUP_LIST, "The groups, or those with TEXT in the name.",
     run_group_list, false},
    {"group", "describe", "GROUP ...", 1, MANY, NULL, "Members, offsets and lag.",
     run_group_describe, false},
    {"group", "reset", "GROUP", 1, 1, GROUP_RESET, "Moves committed offsets; shows them first.",
     run_group_reset, false},
    {"group", "delete", "GROUP ...", 1, MANY, YES, "Deletes groups with their offsets.",
     run_group_delete, false},
    {"config", "get", "KIND NAME [KEY ...]", 2, MANY, CONFIG_GET,
     "Settings of a topic, broker, group or logger.", run_config_get, false},
    {"config", "set", "KIND NAME KEY=VALUE ...", 3, MANY, DRY_RUN, "Changes settings.",
     run_config_set, false},
    {"config", "unset", "KIND NAME KEY ...", 3, MANY, DRY_RUN, "Goes back to defaults.",
     run_config_unset, false},
    {"user", "list", "", 0, 0, NULL, "The users that have a password.", run_user_list, false},
    {"user", "create", "NAME", 1, 1, NULL, "Asks for a password, or reads it from standard input.",
     run_user_create, false},
    {"user", "password", "USER", 1, 1, NULL, "Gives a user a new password.", run_user_password,
     false},
    {"user", "delete", "USER", 1, 1, YES, "Deletes a user's password.", run_user_delete, false},
    {"acl", "list", "[USER]", 0, 1, ACL + 1, "The ACLs, or those of a user, a topic and so on.",
     run_acl, false},
    {"acl", "allow", "USER OPERATION,...", 2, 2, ACL + 1,
     "As in: acl allow alice read,write --topic orders", run_acl, false},
    {"acl", "deny", "USER OPERATION,...", 2, 2, ACL + 1, "Forbids it, whatever other ACLs allow.",
     run_acl, false},
    {"acl", "remove", "USER [OPERATION,...]", 1, 2, ACL, "Removes ACLs; shows them first.", run_acl,
     false},
    {"acl", "test", "USER OPERATION,...", 2, 2, ACL + 2,
     "Do the ACLs allow it, and which of them decide?", run_acl, false},
    {"cluster", "status", "", 0, 0, NULL, "Brokers and partitions, as a client sees them.",
     run_cluster_status, false},
    {"cluster", "verify", "[TOPIC ...]", 0, MANY, NULL,
     "Are all replicas equal? Reads all their records.", run_cluster_verify, false},
    {"events", NULL, "", 0, 0, EVENTS, "Failovers, rebalances, and who changed what.", run_events,
     false},
    {"why", "topic", "TOPIC", 1, 1, WHY_TOPIC, "Why is it offline, behind, or so large?", run_why,
     false},
    {"why", "group", "GROUP", 1, 1, NULL, "Why does it rebalance, or lag?", run_why, false},
    {"why", "broker", "BROKER", 1, 1, NULL, "Why is it down, or refusing clients?", run_why, false},
    {"why", "drain", "BROKER", 1, 1, NULL, "Why has its drain not ended?", run_why, false},
    {"doctor", NULL, "", 0, 0, NULL, "Why does it not work? Looks from where you are.", run_doctor,
     true},
    {"completion", NULL, "SHELL", 1, 1, NULL, "Makes Tab work in bash, zsh and fish.",
     run_completion, true},
    {"__complete", NULL, "LINE", 1, 1, NULL, "What could come next, for those scripts.",
     run_complete, true},
    {"__manual", NULL, "", 0, 0, NULL, "The help of all commands, for the manual page.", run_manual,
     true},
    {0},
};
