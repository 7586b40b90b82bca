# libraft, as PkgConfig::RAFT. It is linked statically: few systems have this version, and only then
# can aio.c and raft_files.c in coord/quorum stand between it and the kernel.
if(NOT CMAKE_CROSSCOMPILING)
  # Where deploy/install puts the one that it builds. Not every pkg-config looks there by itself.
  set(ENV{PKG_CONFIG_PATH} "$ENV{PKG_CONFIG_PATH}:/usr/local/lib/pkgconfig")
endif()

set(suffixes ${CMAKE_FIND_LIBRARY_SUFFIXES})
if(NOT ASAN) # LeakSanitizer recognizes the leaks of Debian's libraft only in the shared library
  set(CMAKE_FIND_LIBRARY_SUFFIXES .a)
endif()
unset(pkgcfg_lib_RAFT_raft CACHE) # an earlier run may have found another one
pkg_check_modules(RAFT IMPORTED_TARGET raft>=0.22.1)
set(CMAKE_FIND_LIBRARY_SUFFIXES ${suffixes})
if(NOT RAFT_FOUND OR NOT pkgcfg_lib_RAFT_raft)
  message(FATAL_ERROR "The build needs libraft.a, 0.22.1 or newer. Run deploy/install.")
endif()
include_directories(SYSTEM ${RAFT_INCLUDE_DIRS})

set(RAFT_LINK_OPTIONS LINKER:--undefined=__wrap_io_setup
                      LINKER:--undefined=__wrap_UvFsCreateTempFile)
foreach(call io_setup io_destroy io_submit io_getevents
             UvFsCreateTempFile UvFsFinalizeTempFile UvFsProbeCapabilities)
  list(APPEND RAFT_LINK_OPTIONS LINKER:--wrap=${call})
endforeach()
