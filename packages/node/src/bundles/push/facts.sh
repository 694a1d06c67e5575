# Prints facts about a host, as lines of a word and its value.
# shellcheck disable=SC2012 # The listed names are digests.

: "${agent_folder?}" "${state?}" "${upload?}"
# shellcheck source=/dev/null
(. /etc/os-release; echo "system $ID ${VERSION_CODENAME:-}")
echo "architecture $(dpkg --print-architecture 2>/dev/null || uname -m)"
[ ! -e /etc/systemd/system/aetherd.service ] || echo installed yes
identity=$agent_folder/agent.json
grep -qs '"ended"' "$identity" || sed -n 's/.*"clusterId":"\([0-9a-f]*\)".*/cluster \1\n/p' "$identity" 2>/dev/null || true
grep -qs '"ended"' "$identity" || sed -n 's/.*"name":"\([^"]*\)".*/node \1\n/p' "$identity" 2>/dev/null || true
[ ! -e "$state/installed.json" ] || echo bundle yes
ls "$state/store" 2>/dev/null | sed 's/^/stored /'
ls "$upload/blobs/sha256" 2>/dev/null | sed 's/^/uploaded /'
