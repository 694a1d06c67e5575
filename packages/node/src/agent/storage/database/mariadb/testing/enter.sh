# Runs a command as the user mysql of a test's server. Arguments: the test's folder, a folder to lay over /usr or nothing, the command.

set -e
[ -z "$2" ] || mount -t overlay -o "lowerdir=$2:/usr" overlay /usr
mount --bind "$1/passwd" /etc/passwd
mount --bind "$1/image.cnf" /etc/mysql/my.cnf
shift 2
exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@"
