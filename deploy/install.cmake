# cmake --install: the program, its systemd unit, manual page, manuals and examples. What people
# edit (/etc) is left to them, so that no later install replaces it.
install(TARGETS millrace RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

# The units name the program's place, which may be chosen as late as here (--prefix).
foreach(unit millrace.service millrace-snapshot.service millrace-snapshot.timer)
  install(CODE "
    file(READ \"${CMAKE_SOURCE_DIR}/deploy/${unit}\" text)
    cmake_path(APPEND CMAKE_INSTALL_PREFIX \"${CMAKE_INSTALL_BINDIR}\" OUTPUT_VARIABLE bin)
    string(REPLACE /usr/local/bin \"\${bin}\" text \"\${text}\")
    file(WRITE \"${CMAKE_BINARY_DIR}/${unit}\" \"\${text}\")")
  install(FILES ${CMAKE_BINARY_DIR}/${unit} DESTINATION lib/systemd/system)
endforeach()
install(FILES deploy/debian/sysusers.conf RENAME millrace.conf DESTINATION lib/sysusers.d)

# The manual page is the text of `millrace --help`.
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/millrace.1
  COMMAND ${CMAKE_SOURCE_DIR}/deploy/manpage $<TARGET_FILE:millrace> >millrace.1
  DEPENDS millrace deploy/manpage)
add_custom_target(manpage ALL DEPENDS ${CMAKE_BINARY_DIR}/millrace.1)
install(FILES ${CMAKE_BINARY_DIR}/millrace.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)

# What Tab offers.
foreach(shell bash fish zsh)
  add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/completion.${shell}
    COMMAND $<TARGET_FILE:millrace> completion ${shell} >completion.${shell}
    DEPENDS millrace)
endforeach()
add_custom_target(completion ALL DEPENDS completion.bash completion.fish completion.zsh)
install(FILES ${CMAKE_BINARY_DIR}/completion.bash RENAME millrace
  DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES ${CMAKE_BINARY_DIR}/completion.fish RENAME millrace.fish
  DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(FILES ${CMAKE_BINARY_DIR}/completion.zsh RENAME _millrace
  DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)

# The manual keeps its folders, so that its links work.
install(FILES README.md SECURITY.md docker-compose.yml DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs deploy DESTINATION ${CMAKE_INSTALL_DOCDIR} FILES_MATCHING
  REGEX "\\.(md|svg|webp|properties|env|json|ya?ml)$"
  REGEX "/deploy/(debian|helm|image|__pycache__)$" EXCLUDE)
install(DIRECTORY deploy/helm DESTINATION ${CMAKE_INSTALL_DOCDIR}/deploy)
install(DIRECTORY deploy/config DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES web/vendor/LICENSE RENAME console
  DESTINATION ${CMAKE_INSTALL_DOCDIR}/licenses)
