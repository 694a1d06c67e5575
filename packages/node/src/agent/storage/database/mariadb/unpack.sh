# Turns the stream on its input into a data folder, and prints the position in the binary log that the data has. Argument: the data folder.

set -e
cd "$1"
mbstream --extract
# mbstream may end with 0 after an error. This is the stream's last file, by its name before and since MariaDB 11.1.
[ -s xtrabackup_info ] || [ -s mariadb_backup_info ] || { echo "mbstream has not unpacked the whole backup" >&2; exit 1; }
# mariadb-backup would take that folder for a database.
if [ -d aether-files ]; then
  for file in aether-files/* aether-files/.[!.]*; do
    [ ! -f "$file" ] || [ -e "${file#*/}" ] || mv "$file" .
  done
  rm -r aether-files
fi
mariadb-backup --defaults-file="$PWD/backup-my.cnf" --prepare --target-dir="$PWD" >&2
cat xtrabackup_binlog_info mariadb_backup_binlog_info 2>/dev/null || true
rm -f xtrabackup_* mariadb_backup_* backup-my.cnf
