# Starts swtpm beside a machine's engine, at the socket `tpm`. With an empty `uid` it runs as the agent's user.

: "${state?}" "${key_file?}" "${uid?}" "${keeps_owner?}"
folder=.
as=
rm -f tpm tpm-pid
(umask 077; : >>"$state") || exit 1
if [ -n "$uid" ]; then
  folder=swtpm
  [ -z "$keeps_owner" ] || uid=$(stat -c %u -- "$state")
  rm -rf $folder
  mkdir -m 700 $folder
  mv "$key_file" $folder
  chown -R "+$uid" $folder
  if chown "+$uid" -- "$state" 2>/dev/null; then
    # This sets `as` to the words that give up root.
    eval "${run_as_user?}"
  else
    echo "aether: the state of the TPM cannot get another owner, so swtpm runs as root"
  fi
fi
# swtpm gets its state by a descriptor, since its user cannot walk the folders above that.
# shellcheck disable=SC2086 # The value is a list of words.
(cd $folder && exec $as swtpm socket --tpm2 --tpmstate backend-uri=file:///proc/self/fd/3,mode=0600 --ctrl type=unixio,path=tpm \
  --pid file=tpm-pid --key "pwdfile=$key_file,mode=aes-256-cbc,kdf=pbkdf2,remove=true") 3<"$state" &
# The socket appears before swtpm has set its mode and listens; if it moves then, swtpm ends. The pid file comes after both.
until [ -s $folder/tpm-pid ]; do kill -0 $! 2>/dev/null || exit 1; sleep 0.02; done
[ $folder = . ] || mv $folder/tpm tpm
