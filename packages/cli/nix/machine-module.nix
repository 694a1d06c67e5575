# A NixOS module for machines that Aether installs and updates: it takes over the partitions, network and SSH key that the installer made.
{ lib, ... }:
{
  imports = [ ./agent-module.nix ];

  services.aether-agent.enable = true;

  fileSystems."/" = {
    device = "/dev/disk/by-label/nixos";
    fsType = "ext4";
  };
  fileSystems."/boot" = {
    device = "/dev/disk/by-partlabel/aether-esp";
    fsType = "vfat";
    options = [ "umask=0077" ];
  };

  boot.loader.systemd-boot.enable = true;
  # Nothing else ends the trial boot of a rollout that hangs before systemd runs.
  boot.initrd.kernelModules = [ "softdog" ];

  # The installer has written /etc/systemd/network/10-aether-*.
  systemd.network.enable = true;
  networking.useDHCP = lib.mkDefault false;
  # Neither value is safe to assume: off exposes the host's other services, and on shuts out the workloads' visitors.
  networking.firewall.enable = lib.mkDefault (throw ''
    Set networking.firewall.enable. Aether's agent cannot open ports in NixOS's firewall.
    With true, open the ports of the private network and of your workloads yourself.
    With false, the agent still closes the workloads' private ports, but the host's own services are open.
  '');

  # Among sshd's default keys is /etc/ssh/ssh_host_ed25519_key, which the installer has made and the cluster knows.
  services.openssh.enable = lib.mkDefault true;
  services.openssh.settings.PasswordAuthentication = lib.mkDefault false;
}
