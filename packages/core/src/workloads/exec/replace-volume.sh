# Replaces a volume's content by the archive's folder "item". The archive is two, since only the sender knows that the first is complete.

set -e
. ./volume-draft.sh
begin_draft "$1"
tar -xpif - --numeric-owner -C "$draft"
[ -e "$draft/complete" ] || { echo 'the archive is incomplete' >&2; exit 1; }
commit_draft
