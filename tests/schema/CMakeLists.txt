# Random messages from the schemas, and two tests of our codecs against Kafka's client jar.
set(FILL_DIR ${CMAKE_CURRENT_BINARY_DIR}/fill)
add_custom_command(
  OUTPUT ${FILL_DIR}/fill.c ${FILL_DIR}/fill.h
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/fill.py --out ${FILL_DIR} ${SCHEMAS}
  DEPENDS fill.py ${CMAKE_SOURCE_DIR}/proto/gen.py ${SCHEMAS}
  VERBATIM)
add_library(test_fill STATIC EXCLUDE_FROM_ALL filler.c ${FILL_DIR}/fill.c)
target_include_directories(test_fill PUBLIC ${FILL_DIR})
target_link_libraries(test_fill PUBLIC mr_proto)
target_link_libraries(unit_proto_messages PRIVATE test_fill)

add_executable(schema_vectors EXCLUDE_FROM_ALL vectors.c)
target_link_libraries(schema_vectors PRIVATE test_fill)
add_dependencies(unit_tests schema_vectors)

add_test(NAME schema_same_as_kafka
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/compare.py)
add_test(NAME schema_oracle COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run_oracle.py
                                    $<TARGET_FILE:schema_vectors>)
set_tests_properties(schema_same_as_kafka schema_oracle
                     PROPERTIES LABELS clients TIMEOUT 400 SKIP_RETURN_CODE 77)
