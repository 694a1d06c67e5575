# Runs the command in its arguments in the folder $0, where the kernel follows no link. It needs a mount namespace of its own.
# restic opens files by their paths. An instance that replaces a folder by a link meanwhile would lead it to the node's files.

if mount --bind -o nosymfollow -- "$0" "$0" && findmnt -no OPTIONS -T "$0" | grep -q nosymfollow; then
  cd -- "$0" && exec "$@"
fi
echo "Fatal: the live files of a tenant need Linux 5.10 and util-linux 2.38; write method = \"snapshot\"" >&2
exit 1
