# Copies the paths on its standard input into the folder $1, with owners, modes, times, holes, hard links, ACLs and extended attributes.
# Of a folder it copies only those attributes. Two processes serve any number of files.

attributes() { tar --xattrs --xattrs-include='*' --numeric-owner --warning=none "$@"; }
attributes --create --file=- --format=posix --sparse --no-recursion --null --files-from=- |
  attributes --extract --file=- --same-permissions --directory="$1"
