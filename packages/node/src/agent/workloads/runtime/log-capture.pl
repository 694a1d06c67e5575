# Copies a task's standard output (descriptor 0) and standard error (descriptor 4) to its log, in the format of log-format.ts.
# It is Perl, because a shell can neither wait for two pipes nor read the clock without a new process, and a Node.js for each task would
# take 40 MB. It loads no module, not even `strict`, since a host may have none. The check of programs compiles it with `strict`.

my ($last_exit_code, $log_name, $marks_prefix, $limit_file, @numbers) = @ARGV;
# `syscall` would pass a string as a pointer.
my ($default_limit, $idle_ms, $epoll_create1, $epoll_ctl, $epoll_pwait, $clock_gettime) = map { $_ + 0 } @numbers;
$0 = "aether-log";

sub EPOLL_CTL_ADD () { 1 }
sub EPOLL_CTL_MOD () { 3 }
sub EPOLLIN_ONESHOT () { 0x40000001 }
sub F_SETFL () { 4 }
sub F_SETOWN () { 8 }
sub F_SETSIG () { 10 }
sub O_ASYNC () { 0x2000 }
sub SIGUSR1 () { 10 }
sub SIGUSR2 () { 12 }

# A mark holds a time, an offset, and a length with the stream in its highest byte.
my $mark_format = "d<VV";
my $mark_bytes = 16;

my (@pipes, $epoll, $event, $limit);
# The piece that was read last.
my ($bytes, $stream, $now_ms);

# Also drops the marks of bytes that a full disk or a power cut has lost.
sub open_log {
  $limit = open(LIMIT, "<", $limit_file) && <LIMIT> + 0 || $default_limit;
  open(LOG, ">>", $log_name);
  open(MARKS, "+>>", $marks_prefix . (stat LOG)[1]);
  my $kept = (-s MARKS) & -$mark_bytes;
  while ($kept && sysseek(MARKS, $kept - $mark_bytes, 0) && sysread(MARKS, my $mark, $mark_bytes)) {
    my ($time, $offset) = unpack($mark_format, $mark);
    last if $time && $offset < -s LOG;
    $kept -= $mark_bytes;
  }
  truncate(MARKS, $kept) if $kept < -s MARKS;
}

sub append {
  syswrite(MARKS, pack($mark_format, $now_ms, -s LOG, length($_[0]) | $stream << 24));
  syswrite(LOG, $_[0]);
}

# Rotates at the end of a line, unless the line is longer than 64 KiB.
sub store {
  my $excess = (-s LOG) + (-s MARKS) + length($bytes) - $limit;
  my $line_end = rindex($bytes, "\n") + 1;
  return append($bytes) if $excess < 0 || !$line_end && $excess < 65536;
  append(substr($bytes, 0, $line_end || length($bytes), ""));
  my $oldest = (stat "$log_name.1")[1];
  unlink("$marks_prefix$oldest");
  rename($log_name, "$log_name.1");
  open_log();
  append($bytes) if length($bytes);
}

# The data of an event begins at byte 4 on x86 and at byte 8 elsewhere, so the stream's number fills all of it.
sub watch {
  my ($operation, $watched) = @_;
  $event = pack("L4", EPOLLIN_ONESHOT, ($watched) x 3);
  return syscall($epoll_ctl, $epoll, $operation, fileno($pipes[$watched]), $event);
}

# epoll reports the pipes in the order in which they were written to. 0: the time is up.
sub next_stream {
  my ($timeout_ms) = @_;
  return syscall($epoll_pwait, $epoll, $event, 1, $timeout_ms, 0, 8) > 0 ? (unpack("L4", $event))[2] : 0;
}

# `sleep` takes Perl's place. Each pipe gets a signal that ends it, and the shim then starts Perl again.
sub sleep_until_output {
  for my $watched (1, 2) {
    fcntl($pipes[$watched], F_SETOWN, $$ + 0);
    fcntl($pipes[$watched], F_SETSIG, $watched == 1 ? SIGUSR1 : SIGUSR2);
    fcntl($pipes[$watched], F_SETFL, O_ASYNC);
  }
  # The signals are fatal before this last poll of the pipes, so no output is missed.
  next_stream(0) or exec("sleep", "2147483647");
  exit 128;
}

open($pipes[1], "<&=0") && open($pipes[2], "<&=4") or exit 1;
($epoll = syscall($epoll_create1, 0)) >= 0 or exit 1;
# The stream that has ended the sleep was written to first.
for my $watched ($last_exit_code == 128 + SIGUSR2 ? (2, 1) : (1, 2)) {
  fcntl($pipes[$watched], F_SETFL, 0);
  watch(EPOLL_CTL_ADD, $watched) == 0 or exit 1;
}
syswrite(STDOUT, "apart\n");

my ($ended_streams, $opened_at, $reads);
while (1) {
  $stream = next_stream($idle_ms) or sleep_until_output();
  my $count = sysread($pipes[$stream], $bytes, 65536);
  if (!$count) {
    exit 0 if ++$ended_streams == 2;
    next;
  }
  watch(EPOLL_CTL_MOD, $stream);
  syscall($clock_gettime, 0, my $clock = "\0" x 16);
  my ($second, $nanoseconds) = unpack("q2", $clock);
  $now_ms = $second * 1e3 + $nanoseconds / 1e6;
  # The log is opened once a second, so that a deleted one comes back.
  if ($second != $opened_at) {
    $opened_at = $second;
    $reads = 0;
    open_log();
  }
  store();
  # A program that writes line by line is read every 2 ms, and not for each line.
  select(undef, undef, undef, 0.002) if ++$reads > 500 && $count < 16384;
}
