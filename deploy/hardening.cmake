# Hardens the program as Debian hardens its servers, so that a memory fault stops a node instead of
# serving an attacker. Builds with a sanitizer have stronger checks of their own.
if(ASAN OR UBSAN OR TSAN)
  return()
endif()

set(hardening -fstack-protector-strong -fstack-clash-protection -Werror=format-security)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  list(APPEND hardening -fcf-protection)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  list(APPEND hardening -mbranch-protection=standard)
endif()
if(CMAKE_C_COMPILER_ID STREQUAL GNU)
  # Otherwise GCC 16 may take a frame of over a page in one step, and not touch it.
  list(APPEND hardening -fno-shrink-wrap-separate)
endif()

# glibc can check calls only in optimized code. A level that the builder has chosen stays.
string(TOUPPER ${CMAKE_BUILD_TYPE} build_type)
set(given "${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${build_type}}")
if(given MATCHES "-O[1-3s]" AND NOT given MATCHES _FORTIFY_SOURCE)
  list(APPEND hardening -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
endif()

foreach(target mr_proto mr_replication mr_coord mr_broker mr_web mr_cli millrace)
  target_compile_options(${target} PRIVATE ${hardening} -fPIE)
endforeach()
target_link_options(millrace PRIVATE -pie LINKER:-z,relro,-z,now,-z,noexecstack)
