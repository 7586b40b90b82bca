# replication/ and coord/ with the mutants of proto/base/mutant.h. Only files that have a mutant, or
# include partition_internal.h (which has one), are compiled again.
set(PLAIN "$<TARGET_OBJECTS:mr_replication>;$<TARGET_OBJECTS:mr_coord>")
foreach(source ${REPLICATION_SOURCES} ${COORD_SOURCES})
  file(STRINGS ${source} found REGEX "MUTANT|SYNC[(]|partition_internal")
  if(found)
    list(APPEND MUTATED ${source})
    file(RELATIVE_PATH name ${CMAKE_SOURCE_DIR} ${source})
    set(PLAIN "$<FILTER:${PLAIN},EXCLUDE,/${name}[.]o>")
  endif()
endforeach()
add_library(sim_mutated OBJECT EXCLUDE_FROM_ALL ${MUTATED})
target_compile_definitions(sim_mutated PRIVATE MILLRACE_MUTANTS)
add_dependencies(sim_mutated generated)

# A library, so that only what is used is linked.
function(mutable_library name left_out)
  add_library(${name} STATIC EXCLUDE_FROM_ALL
              "$<FILTER:${PLAIN};$<TARGET_OBJECTS:sim_mutated>,EXCLUDE,${left_out}>")
  set_target_properties(${name} PROPERTIES LINKER_LANGUAGE C)
endfunction()
mutable_library(sim_mutable "coord/(quorum|database)/")

add_library(sim_world OBJECT cli.c journal.c sim.c plan.c net.c quorum.c node.c replica.c
            folder.c harm.c fetch.c produce.c submit.c client.c group.c check.c disk.c names.c
            clocks.c harm_indexes.c journaling.c handover.c sessions.c
            txn/clients.c txn/coordinator.c txn/leader.c txn/offsets.c txn/check.c reports.c)
target_compile_definitions(sim_world PRIVATE MILLRACE_MUTANTS)
add_dependencies(sim_world generated)
add_executable(sim main.c)
add_executable(sim_txn main.c)
add_executable(sim_files files.c)
add_executable(sim_health health.c)
foreach(program sim sim_txn sim_files sim_health)
  target_sources(${program} PRIVATE $<TARGET_OBJECTS:sim_world>)
  foreach(function thread_start pthread_join nanosleep clock_wall_ms clock_monotonic_ms
                   rng_system_uuid)
    target_link_options(${program} PRIVATE LINKER:--wrap=${function})
  endforeach()
  target_link_libraries(${program} PRIVATE sim_mutable mr_proto)
  add_dependencies(${program} generated)
endforeach()
target_compile_definitions(sim PRIVATE MILLRACE_MUTANTS SIM_TXN=false)
target_compile_definitions(sim_txn PRIVATE MILLRACE_MUTANTS SIM_TXN=true)
target_compile_definitions(sim_health PRIVATE MILLRACE_MUTANTS)
target_compile_definitions(sim_files PRIVATE MILLRACE_MUTANTS)

# The quorum: all of coord/ except its sockets and its files. The simulation's own loop, disk and
# network replace those of libuv and libraft.
mutable_library(sim_quorum_mutable
                "coord/quorum/(quorum_marker|quorum_check|quorum_segments|transport)")
add_executable(sim_quorum cli.c journal.c quorum/run.c quorum/events.c quorum/loop.c
               quorum/disk.c quorum/raft_io.c quorum/peers.c quorum/members.c quorum/figure8.c
               quorum/changes.c quorum/access.c
               quorum/load.c quorum/check.c)
target_compile_definitions(sim_quorum PRIVATE MILLRACE_MUTANTS)
target_link_options(sim_quorum PRIVATE LINKER:--wrap=metadata_apply
                    LINKER:--wrap=rng_system_bytes LINKER:--wrap=rng_system_uuid)
target_link_libraries(sim_quorum PRIVATE sim_quorum_mutable mr_proto PkgConfig::RAFT
                      PkgConfig::SQLITE)
add_dependencies(sim_quorum generated)

add_executable(sim_groups cli.c journal.c groups/run.c groups/log.c groups/coordinator.c
               groups/classic.c groups/member.c)
target_compile_definitions(sim_groups PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_groups PRIVATE sim_mutable mr_proto)
add_dependencies(sim_groups generated)

add_executable(sim_flush cli.c journal.c disk.c names.c flush/run.c flush/threads.c)
target_compile_definitions(sim_flush PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_flush PRIVATE sim_mutable mr_proto)
add_dependencies(sim_flush generated)
foreach(function thread_start pthread_join pthread_mutex_lock pthread_mutex_unlock pthread_cond_wait
                 pthread_cond_timedwait pthread_cond_signal pthread_cond_broadcast sem_wait sem_post
                 sem_clockwait usleep nanosleep clock_gettime rng_system_uuid)
  target_link_options(sim_flush PRIVATE LINKER:--wrap=${function})
endforeach()

add_executable(sim_outages cli.c journal.c disk.c names.c outages/run.c outages/check.c)
target_compile_definitions(sim_outages PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_outages PRIVATE sim_mutable mr_proto)
add_dependencies(sim_outages generated)

add_executable(sim_shares cli.c journal.c shares/run.c shares/log.c shares/leader.c shares/line.c
               shares/member.c)
target_compile_definitions(sim_shares PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_shares PRIVATE sim_mutable mr_proto)
add_dependencies(sim_shares generated)

add_executable(sim_homes cli.c journal.c homes/run.c homes/home.c homes/check.c)
target_compile_definitions(sim_homes PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_homes PRIVATE sim_mutable mr_proto)
add_dependencies(sim_homes generated)

add_executable(sim_partition cli.c journal.c disk.c names.c partition/run.c partition/cluster.c
               partition/fetch.c partition/history.c partition/check.c partition/compaction.c
               partition/tier.c partition/store.c partition/mirror.c
               ${CMAKE_SOURCE_DIR}/broker/core/cluster/mirroring.c
               ${CMAKE_SOURCE_DIR}/broker/features/mirror/task/bounds.c)
target_compile_definitions(sim_partition PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_partition PRIVATE sim_mutable mr_proto)
add_dependencies(sim_partition generated)

add_executable(sim_sites cli.c journal.c sites/run.c
               ${CMAKE_SOURCE_DIR}/broker/features/mirror/task/pair.c)
target_compile_definitions(sim_sites PRIVATE MILLRACE_MUTANTS)
target_link_libraries(sim_sites PRIVATE sim_mutable mr_proto)
add_dependencies(sim_sites generated)

# A fixed set of seeds, so that the result depends only on the commit. Sanitizer builds run fewer
# seeds in the same time. tests/sim/run tries new seeds.
if(ASAN OR TSAN)
  set(SIM_SEEDS 60)
else()
  set(SIM_SEEDS 300)
endif()
foreach(program sim sim_txn sim_groups sim_shares sim_homes sim_flush sim_sites sim_outages)
  add_test(NAME ${program}_seeds COMMAND ${program} --seeds 1 ${SIM_SEEDS})
  set_tests_properties(${program}_seeds PROPERTIES LABELS sim TIMEOUT 1800)
endforeach()

# These take five times as long as the others.
math(EXPR QUORUM_SEEDS "${SIM_SEEDS} / 2")
add_test(NAME sim_quorum_seeds COMMAND sim_quorum --seeds 1 ${QUORUM_SEEDS})
set_tests_properties(sim_quorum_seeds PROPERTIES LABELS sim TIMEOUT 1800)

# Three times as many, because each seed draws only some of compaction, a tier and a mirror.
math(EXPR PARTITION_SEEDS "3 * ${SIM_SEEDS}")
add_test(NAME sim_partition_seeds COMMAND sim_partition --seeds 1 ${PARTITION_SEEDS})
set_tests_properties(sim_partition_seeds PROPERTIES LABELS sim TIMEOUT 1800)

# 26 kinds of files, 5 damages, 2 ways to stop and 6 orders of return. Later seeds repeat them with
# other nodes, files and bits.
add_test(NAME sim_files COMMAND sim_files --seeds 1 1560)
set_tests_properties(sim_files PROPERTIES LABELS sim TIMEOUT 1800)

# 10 harms of 3 nodes, alone and among other faults.
add_test(NAME sim_health_seeds COMMAND sim_health --seeds 1 60)
set_tests_properties(sim_health_seeds PROPERTIES LABELS sim TIMEOUT 300)

# In the upper half of each thousand seeds, repeated answers of a stream come late.
add_test(NAME sim_sessions_late COMMAND sim --seeds 4500 20)
set_tests_properties(sim_sessions_late PROPERTIES LABELS sim TIMEOUT 300)

# These seeds also change users, ACLs and tokens.
add_test(NAME sim_quorum_access COMMAND sim_quorum --seeds 3000 20)
set_tests_properties(sim_quorum_access PROPERTIES LABELS sim TIMEOUT 300)

# Regression seeds: each found a bug that few other seeds find. What each shows:
#   sim 1797499950043, 1797502297097   a replica that stopped cleanly keeps its place in the ELR
#   sim 1797502237121                  a reassignment replaces an unfinished one
#   sim 1797509775501                  a follower asks for an epoch whose records are deleted
#   sim 1798874392653                  an epoch goes on after a later one has lost its records
#   sim 1798875295495                  a paused leader acknowledges what an old disk has lost
#   sim_txn 1797510919494              no empty replica is in the ISR
#   sim_txn 1798140619502              an offline replica keeps other disks from being harmed
#   sim_txn 1798141313179              a batch that waited for the metadata finds a failed disk
#   sim_partition 2372                 a later leader ends before the end of a first copy
#   sim_partition 6301                 a crash restores the cleaned offset from before a cut
#   sim_partition 15283                an unclean leader has deleted all that follows the store
#   sim_partition 1798614634354        a follower misses a lost range, and the leader compacts it
#   sim_partition 1798616484050        a failover comes before the marker of a compacted abort
#   sim_partition 1798616486714        a store knows the outcome of a marker that is lost
#   sim_partition 1798616487197        an unclean leader has deleted the offsets of another history
#   sim_partition 1798615762101,       only the source's store has the place where a mirror's
#                 1798616484254        history differs
#   sim_partition 1798617476394        a failback reopens a transaction that the source lacks
#   sim_partition 1798617474918        a replica has purged a tombstone before the tier began
#   sim_partition 5003478              a failback cuts what an unfinished compaction has gone by
#   sim_partition 5014877              a cut takes a batch across the start of an empty store
#   sim_partition 5018138              an unclean leader has filled a lost range by itself
#   sim_partition 5035102              only a mirror's store has the place where its history differs
#   sim_partition 6001251              an unclean leader writes where a follower has deleted
#   sim_partition 6019725              deleted records of a lost history have an open transaction
#   sim_partition 1798631872478        a promoted leader that has started over notes the mirror end
#   sim_partition 1798632124070,       a mirror's leader freezes with an answer on its way
#                 1798640599912
#   sim_partition 1798632113730        a mirror's first batch begins below its empty store's start
#   sim_partition 1798632143877        a former leader has copied records after their compaction
#   sim_partition 1798740888624        an old disk has a value whose tombstone a new copy never got
#   sim_partition 1798751016845        retention empties a follower's disk while it compares
#   sim_partition 1798841893407        a follower is cut below its purges, and joins the ISR
#   sim_partition 1798841893787        a leader follows again, and has heard of a later start before
#   sim_partition 1798942402730        an unclean leader's watermark is in a follower's first batch
#   sim_partition 1798942415246,       all records of a follower's unfinished copy are in the store
#                 1799242837752
#   sim_partition 1798942413599        two leaders fill a range, and only the store has the second's
#   sim_partition 1799342972513        a failback keeps what the other site has replaced by markers
#   sim_partition 1799443086864        a follower compares just after a gap that its leader copied
#   sim_partition 1798663834787        a lost range joins two histories of a mirror's source
#   sim_partition 1798632123852,       only one replica has deleted records when the tier begins
#                 1799242839047
#   sim_partition 1798740886206        a replica has purged a tombstone in the middle of a batch
#   sim_partition 1798663849607        a new batch is made at the delete horizon of a copied one
#   sim_partition 1798740891696        a crash interrupts retention after the tier was switched off
#   sim_partition 1798663834250        a copy is promoted while it is ahead of its source
#   sim_partition 1798665773174        an old disk fails back during a first copy that is given up
#   sim_partition 1798665776905        a cut forgets that a transaction's marker is not committed
#   sim_partition 1798875295161        a follower returns when only the store has a lost range
#   sim_partition 1798890871728        an unclean leader has copied a batch after its compaction
#   sim_health 1798892071175           one entry ends a move, and takes the leader offline
#   sim_flush 1798547838054            a full disk tears the journal's header
#   sim_flush 1798547838539            a truncation syncs a file whose flush has just failed
#   sim_quorum 100086                  a node is sent entries that it has only in its snapshot
#   sim_quorum 100187                  a message ends before the commit index
#   sim_quorum 1797508981292           a refusal comes after the follower has the entries
#   sim_quorum 1798143568346           no snapshot is made before a cut of the log is confirmed
#   sim_quorum 1810000002676           a node is asked for the same vote twice, and crashes
foreach(pair sim-1797499950043 sim-1797502297097 sim-1797502237121 sim-1797509775501
             sim_txn-1797510919494 sim_txn-1798140619502 sim_txn-1798141313179 sim_quorum-100086
             sim_quorum-100187 sim_quorum-1797508981292 sim_quorum-1798143568346
             sim_quorum-1810000002676 sim_flush-1798547838054 sim_flush-1798547838539
             sim_partition-2372 sim_partition-1798614634354 sim_partition-1798616484050
             sim_partition-6301 sim_partition-15283
             sim_partition-1798616486714 sim_partition-1798616487197 sim_partition-1798615762101
             sim_partition-1798616484254 sim_partition-1798617476394
             sim_partition-1798617474918 sim_partition-5003478 sim_partition-5014877
             sim_partition-5018138 sim_partition-5035102 sim_partition-6001251
             sim_partition-6019725 sim_partition-1798631872478 sim_partition-1798632124070
             sim_partition-1798640599912 sim_partition-1798632113730 sim_partition-1798632143877
             sim_partition-1798740888624 sim_partition-1798632123852 sim_partition-1798740886206
             sim_partition-1798740891696 sim_partition-1798751016845 sim_partition-1798841893407
             sim_partition-1798841893787 sim_partition-1798942402730
             sim_partition-1798663834787 sim_partition-1798663834250 sim_partition-1798665773174
             sim_partition-1798942415246 sim_partition-1798942413599 sim_partition-1799242837752
             sim_partition-1799242839047 sim_partition-1799342972513 sim_partition-1799443086864
             sim_partition-1798663849607 sim_partition-1798665776905 sim-1798874392653
             sim_partition-1798875295161 sim-1798875295495 sim_partition-1798890871728
             sim_health-1798892071175)
  string(REPLACE "-" ";" both ${pair})
  list(GET both 0 program)
  list(GET both 1 seed)
  add_test(NAME ${program}_found_${seed} COMMAND ${program} --seeds ${seed} 1)
  set_tests_properties(${program}_found_${seed} PROPERTIES LABELS sim TIMEOUT 120
                       ENVIRONMENT SIM_KEEP_NAMES=1) # with lost names they take another course
endforeach()

# Seeds that fail because of a fault which is not fixed yet. tests/run lists them at its end. Such a
# test is red if its seed passes, or fails for another reason. After a fix, move the seed to the
# list above.
function(known_to_fail program seed reason)
  add_test(NAME ${program}_known_to_fail_${seed} COMMAND ${program} --seeds ${seed} 1)
  set_tests_properties(${program}_known_to_fail_${seed} PROPERTIES LABELS sim TIMEOUT 120
                       PASS_REGULAR_EXPRESSION "seed ${seed} failed: t=[0-9]+ ms: ${reason}\n")
endfunction()

# The simulation must find each mutant; the arguments are mutant-seed pairs. The seed is tried
# first. After a code change it may miss, so others are tried then (tests/sim/mutants prints them).
function(finds_mutants program)
  foreach(pair ${ARGN})
    string(REPLACE "-" ";" both ${pair})
    list(GET both 0 mutant)
    list(GET both 1 seed)
    set(first 1)
    set(count 1000)
    if(program STREQUAL sim_partition)
      set(count 30000) # a mutant needs the seeds that draw its part
    endif()
    if(program STREQUAL sim AND mutant GREATER_EQUAL 200)
      set(first 4500) # some need repeated answers that come late
    endif()
    add_test(NAME sim_finds_mutant_${mutant}
             COMMAND ${program} --mutant ${mutant} --try ${seed} --seeds ${first} ${count})
    set_tests_properties(sim_finds_mutant_${mutant} PROPERTIES LABELS sim TIMEOUT 300)
  endforeach()
endfunction()
finds_mutants(sim 1-4 2-5 3-321 4-221 5-34 6-7 7-8 8-48 10-1 11-1 13-1 15-45 16-1 17-837 27-3
              29-6 31-48 32-1 33-5 35-29 36-200 37-7 38-86 42-7 48-346 49-76 51-6 53-296 54-76
              55-122 75-7 88-1 89-253 90-1 91-130 92-1 93-14 94-199 95-18 96-17 98-2 190-4 191-169
              192-48 200-4537 201-4001 202-4375 203-4502 204-4500 205-4502)
finds_mutants(sim_flush 210-1 211-10 212-2 213-199)
finds_mutants(sim_files 41-53 43-53 50-61 56-131 97-133)
finds_mutants(sim_txn 12-2 19-880 39-1 44-1 60-6 61-15 70-74)
finds_mutants(sim_partition 80-4 81-174 82-1378 83-234 84-222 100-4 101-2 102-5 103-2 104-6 105-5
              106-249 107-455 108-155 109-2 110-85 140-1 141-1 142-1 143-1 144-128 145-12 146-12
              147-12 148-1 149-65 170-7 171-45038)
# Few plans can find these, so the search leaves out the other seeds.
set_tests_properties(sim_finds_mutant_81 sim_finds_mutant_82 sim_finds_mutant_83
                     PROPERTIES ENVIRONMENT "SIM_PLAN=*heeds_isr=0*00")
set_tests_properties(sim_finds_mutant_171 PROPERTIES ENVIRONMENT "SIM_PLAN=*late_ms=[1-9]*")
finds_mutants(sim_sites 111-1 112-3 113-1 114-4 115-26 116-1 117-1 118-1)
finds_mutants(sim_groups 20-1 30-4 40-3)
finds_mutants(sim_quorum 14-16 24-17 25-4 45-2 46-1 47-124 62-52 63-8 64-3)
finds_mutants(sim_shares 120-1 121-1 122-61 123-2 124-2 125-1 126-2 127-3 128-1 129-1
              138-1 139-1 180-1 181-1)
finds_mutants(sim_homes 130-2 131-1 132-1 133-1 134-2 135-2 136-1 137-13)
