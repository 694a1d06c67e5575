# Copies what the generation has in the shared folders and the partition lacks, such as the home of a new package. It replaces nothing.
# shellcheck disable=SC2154 # It is a part of system.sh, which sets variables.

: "${shared_folders?}" "${is_package_folder?}"
seed() {
  # shellcheck disable=SC2086 # The value is a list of words.
  (cd "$new" && find $shared_folders \( $is_package_folder \) -prune -print -o -print) |
  while read -r path; do
    [ -e "$disk/$path" ] || [ -L "$disk/$path" ] || { [ ! -d "$disk/${path%/*}" ] && [ "${path%/*}" != "$path" ]; } && continue
    rm -rf "$generation/seed"
    cp -a "$new/$path" "$generation/seed" && sync -f "$generation" && mv "$generation/seed" "$disk/$path" || exit
  done
}
