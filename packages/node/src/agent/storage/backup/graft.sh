# Puts one file or folder of a tree at the same path in another, and follows no link.
# Arguments: the source's top, the target's top, the path for printf, "copy", "move" or "measure", and the endings of the files that go with it.
# The shell enters each folder of the source and checks where it has arrived, because a copy at rest may still be writing there. Nothing else
# can write to the target. Parents that the target lacks get the owner and mode that they have in the source.

set -e
# The x keeps a line break at the end of the name.
# shellcheck disable=SC2059 # printf decodes the path's octal escapes.
rest=$(printf "$3x"); rest=${rest%x}; to=$2
cd -P -- "$1"
while :; do
  name=${rest%%/*}; to=$to/$name
  [ -e "./$name" ] || [ -L "./$name" ] || { echo missing; exit; }
  [ "$name" != "$rest" ] || break
  rest=${rest#*/}; expected=$PWD/$name
  [ ! -L "./$name" ] && [ -d "./$name" ] || { echo missing; exit; }
  cd -P -- "./$name"
  [ "$PWD" = "$expected" ] || { echo missing; exit; }
  if [ -L "$to" ] || { [ -e "$to" ] && [ ! -d "$to" ]; }; then echo blocked; exit; fi
  if [ ! -e "$to" ]; then
    mkdir -- "$to"
    [ "$(id -u)" != 0 ] || chown --reference=. -- "$to"
    chmod --reference=. -- "$to"
  fi
done
if [ "$4" = measure ]; then du -sx -B1 -- "./$name" | cut -f1; exit; fi
for ending in "" $5; do
  source=./$name$ending
  rm -rf -- "$to$ending"
  [ -z "$ending" ] || [ -e "$source" ] || [ -L "$source" ] || continue
  if [ "$4" = move ]; then mv -T -- "$source" "$to$ending"; else cp -a --reflink=auto -T -- "$source" "$to$ending"; fi
done
echo "done"
