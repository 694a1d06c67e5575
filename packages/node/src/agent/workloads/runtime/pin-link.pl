# Mounts a link on itself, and each folder on the way to it. Linux lets nobody in this mount namespace remove or rename a mount point.
# Arguments: the flags for open(2), the working folder, then the parts of the link's path.
# pin-link.program.ts does the same on a node without perl.

my ($flags, $place, @parts) = @ARGV;
my (@handles, @places);
for my $part (@parts) {
  sysopen(my $handle, "$place/$part", $flags) or exit 1;
  $place = "/proc/$$/fd/" . fileno($handle);
  push @handles, $handle;
  unshift @places, $place;
  last unless -d $handle;
}
for my $pinned (@places) {
  system("/bin/mount", "-n", "--no-canonicalize", "--rbind", $pinned, $pinned) == 0 or exit 1;
}
