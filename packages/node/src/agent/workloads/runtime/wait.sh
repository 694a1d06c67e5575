# Waits until it is killed. As the first process of a container it reaps the orphans there meanwhile.

while :; do
  sleep 3600 &
  wait
done
