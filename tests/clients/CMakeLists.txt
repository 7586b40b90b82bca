# Two ctests, each with one cluster: the most used clients, and all other files.
set(MAIN_CLIENTS test_java.py test_confluent.py test_kcat.py test_kafka_python.py)
list(TRANSFORM MAIN_CLIENTS PREPEND --ignore= OUTPUT_VARIABLE OTHER_CLIENTS)
add_test(NAME clients_main COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q ${MAIN_CLIENTS})
add_test(NAME clients_other COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run -q ${OTHER_CLIENTS})
set_tests_properties(clients_main clients_other PROPERTIES
  LABELS clients
  PROCESSORS 2
  TIMEOUT 900
  ENVIRONMENT "MILLRACE=$<TARGET_FILE:millrace>;MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients")

# The linters leave the libraries of Go and Rust compiled, which is most of those clients' time.
foreach(language go rust java)
  add_test(NAME lint_${language} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint ${language})
  set_tests_properties(lint_${language} PROPERTIES
    LABELS tidy
    TIMEOUT 1200
    SKIP_RETURN_CODE 77
    ENVIRONMENT MILLRACE_BUILD_DIR=${CMAKE_BINARY_DIR}/clients)
endforeach()
set_tests_properties(clients_other PROPERTIES DEPENDS "lint_go;lint_rust")
add_subdirectory(sidebyside)
