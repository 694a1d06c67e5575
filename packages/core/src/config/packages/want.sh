# `want PACKAGE` asks the package manager. A package that another one provides counts as installed.

want() {
  if has dnf; then rpm -q --whatprovides "$1"
  else dpkg-query -Wf '${db:Status-Status} ${Package} ${Provides} \n' | grep ^installed | tr , ' ' | grep -F " $1 "
  fi >/dev/null 2>&1 || packages="$packages $1"
}
