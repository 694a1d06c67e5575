# Unpacks the bundle, the archive of Aether's programs, from its input to /opt/aether. A bundle that is installed already stays.

new=/opt/aether.new
rm -rf $new
mkdir -p $new
# tar works while the bundle is still arriving. Nothing of it runs before the digest is checked.
tee $new/.bundle | tar -xzf - -C $new --strip-components=1 --no-same-owner
sha=$(sha256sum <$new/.bundle | cut -c1-64)
eval "${check_digest?}"
rm $new/.bundle
$new/bin/node --version >/dev/null || fail "the bundle does not run on this machine ($(uname -m))"
echo "$sha" >$new/.sha256
find $new -type f -exec sync {} +
has_bundle || mv -T $new /opt/aether
rm -rf $new
! command -v restorecon >/dev/null || restorecon -R /opt/aether || true
sync /opt
