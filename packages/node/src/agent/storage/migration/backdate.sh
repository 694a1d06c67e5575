# Gives each file in the arguments an old time, so that rsync compares its content.
# The `touch` of older Rust coreutils refuses a name that is not UTF-8. Then each file is named by a descriptor.

touch -m -d @1 -- "$@" 2>/dev/null || for file; do touch -m -d @1 /proc/self/fd/3 3<"$file" || exit; done
