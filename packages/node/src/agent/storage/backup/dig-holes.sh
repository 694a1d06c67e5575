# Turns the zeros of each file in the arguments into holes.
# Punching changes a file's time, and needs the right to write. A file system that has no holes keeps the zeros. Older Rust coreutils refuse
# a name that is not UTF-8, so a descriptor names the file. One that its owner cannot read keeps its zeros too.

file=/proc/self/fd/3
for name; do
  [ -r "$name" ] || continue
  exec 3<"$name"
  time=$(stat -L -c %y -- "$file") || exit
  if [ -w "$file" ]; then fallocate --dig-holes -- "$file" 2>/dev/null
  else chmod u+w -- "$file" && { fallocate --dig-holes -- "$file" 2>/dev/null; chmod u-w -- "$file"; } || exit; fi
  touch -m -d "$time" -- "$file" || exit
done
