# Runs the command with further arguments. $0 has them as octal escapes, with spaces between them.

set -f
for escaped in $0; do
  # The x keeps a line break at the end of the argument.
  # shellcheck disable=SC2059 # printf decodes the octal escapes.
  argument=$(printf "${escaped}x")
  set -- "$@" "${argument%x}"
done
exec "$@"
