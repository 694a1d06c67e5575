# Prints a member's cluster secret and its configuration, each as one line of base64.

cd /var/lib/aether 2>/dev/null && [ -s cluster-secret ] || exit 0
for file in cluster-secret node.json; do
  base64 <$file | tr -d '\n'
  echo
done
