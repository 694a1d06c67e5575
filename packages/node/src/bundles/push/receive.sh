# Its input is a tar archive. A file gets its name only when it is whole, so a cut costs at most the last one.

rm -rf bundles
# shellcheck disable=SC2016 # tar's shell expands them.
tar -xf - --to-command='mkdir -p "${TAR_FILENAME%/*}" && cat >part && [ "$(stat -c %s part)" = "$TAR_SIZE" ] && mv part "$TAR_FILENAME"'
