# The launcher runs as root, so it is checked here against the index, whose signatures the command has checked.

: "${archive?}" "${digest?}" "${state?}"
rm -rf aether
[ -f "$archive" ] || archive=$state/store/${digest#sha256:}
[ "sha256:$(sha256sum <"$archive" | cut -c1-64)" = "$digest" ] || { rm "$archive"; fail "the launcher is damaged; run this again"; }
tar -xzf "$archive" --no-same-owner
