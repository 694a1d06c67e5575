# Sets `nosymfollow` on the mount at /tmp. mount(8) before 2.38, as in Ubuntu 22.04, ignores that option. It needs Linux 5.14.

# mount_setattr(2) has this number on all processors.
my $mount_setattr = 442;
my $at_fdcwd = -100;
my $mount_attr_nosymfollow = 0x200000;
my $path = "/tmp";
my $attributes = pack("Q4", $mount_attr_nosymfollow);
syscall($mount_setattr, $at_fdcwd, $path, 0, $attributes, 32);
