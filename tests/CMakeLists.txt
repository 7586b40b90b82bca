set(UNIT_TIMEOUT 300)
if(CMAKE_CROSSCOMPILING_EMULATOR)
  set(UNIT_TIMEOUT 2400)
endif()

# Unit tests: tests/unit/<folder>/[<room>/]test_<name>.c -> unit_<folder>_<name>, linked with that
# folder's library.
add_library(unit_main OBJECT EXCLUDE_FROM_ALL unit/unit.c)
foreach(folder proto replication coord broker cli)
  file(GLOB_RECURSE UNIT_TESTS CONFIGURE_DEPENDS unit/${folder}/test_*.c)
  foreach(source ${UNIT_TESTS})
    get_filename_component(base ${source} NAME_WE)
    string(REPLACE "test_" "unit_${folder}_" name ${base})
    add_executable(${name} EXCLUDE_FROM_ALL ${source})
    target_link_libraries(${name} PRIVATE unit_main mr_${folder} ${CMOCKA_LIBRARY})
    target_compile_options(${name} PRIVATE -O0
                           $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation>) # quicker to build
    add_dependencies(${name} generated)
    add_test(NAME ${name} COMMAND ${name})
    set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT ${UNIT_TIMEOUT})
    list(APPEND UNIT_TARGETS ${name})
  endforeach()
endforeach()
add_custom_target(unit_tests DEPENDS ${UNIT_TARGETS})

add_test(NAME plan COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/lib/test_plan.py
                           ${CMAKE_BINARY_DIR})
set_tests_properties(plan PROPERTIES LABELS tidy TIMEOUT 300)

foreach(part schema formats sim fuzz log bench power tidy docker package tools clients frameworks
        cluster txn store upgrade chaos harms world syncs console kubernetes examples)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
    add_subdirectory(${part})
  endif()
endforeach()
