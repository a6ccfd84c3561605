# Run at each build: writes HEADER, which defines SHOAL_COMMIT as the commit of the tree SOURCE.
# A tree from `git archive` has no repository; there git has put the commit into the next line.
set(commit "$Format:%H$")
if(DEFINED ENV{SHOAL_COMMIT}) # `./dev release` also builds where there is no git
  set(commit "$ENV{SHOAL_COMMIT}")
elseif(NOT commit MATCHES "^[0-9a-f]+$")
  # With --git-dir, git also reads a clone of another user, as `sudo ./dev install` needs.
  execute_process(COMMAND git --git-dir=${SOURCE}/.git rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
endif()
string(SUBSTRING "${commit}" 0 7 commit)
file(CONFIGURE OUTPUT ${HEADER} CONTENT "#define SHOAL_COMMIT \"${commit}\" /* empty if unknown */\n")
