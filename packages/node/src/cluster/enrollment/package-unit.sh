#!/bin/sh
# Installs the packages of a new machine. The thirty attempts take a day, and begin again at each boot until one succeeds.
# shellcheck disable=SC2154 # The two parts set `packages` and `state`.
: "${first_attempt?}" "${unit?}"
eval "${find_packages?}"
eval "${install_function?}"
mkdir -p "$state"
[ -e "$0.tried" ] || : >"$state/$first_attempt"
# The list is stored before the first attempt: after a power cut a program may exist although its package is only half installed.
[ -s "$0.list" ] || { echo "$packages" >"$0.list"; sync "$0.list"; }
for attempt in $(seq 30); do
  # shellcheck disable=SC2046 # Each package is a word.
  install_packages $(cat "$0.list")
  result=$?
  : >"$0.tried"
  rm -f "$state/$first_attempt"
  [ $result != 0 ] || exec systemctl -q disable --no-reload "$unit"
  # shellcheck disable=SC2012 # The names are those of packages.
  ls "$state" | sed -n 's/^failed[.]//p' >"$0.list"
  sleep $((attempt * attempt * 10))
done
exit 1
