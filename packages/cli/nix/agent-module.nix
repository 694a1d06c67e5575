# A NixOS module that runs Aether's agent: docs/guides/metal/nix.md. Its unit is that of the Debian package.
{ config, lib, pkgs, ... }:
let
  inherit (lib) mkOption types;
  cfg = config.services.aether-agent;
  package = pkgs.callPackage ./package.nix { inherit (cfg) bundle; };
  home = "${package}/lib/aether";

  tools = pkgs.buildEnv {
    name = "aether-agent-tools";
    pathsToLink = [ "/bin" ];
    ignoreCollisions = true;
    paths = cfg.extraPackages ++ [
      pkgs.bash
      pkgs.conntrack-tools
      pkgs.coreutils
      pkgs.e2fsprogs
      pkgs.findutils
      pkgs.getent
      pkgs.gnugrep
      pkgs.gnused
      pkgs.gnutar
      pkgs.gzip
      pkgs.iproute2
      pkgs.nftables
      pkgs.util-linux
      pkgs.wireguard-tools
    ];
  };

  # What starts a workload as root must not depend on the workload's PATH, so the agent names these by their usual paths.
  fixedPaths = [ "/bin/mkdir" "/bin/mount" "/bin/rmdir" "/bin/true" "/bin/umount" "/usr/bin/nsenter" "/usr/bin/setpriv" "/usr/bin/unshare" ];
in
{
  options.services.aether-agent = {
    enable = lib.mkEnableOption "Aether's agent";
    bundle = mkOption {
      type = types.path;
      description = "The release's file aether-VERSION-linux-ARCH.tar.gz, as a path or from `pkgs.fetchurl`.";
    };
    join = mkOption {
      type = types.listOf types.str;
      default = [ ];
      example = [ "10.0.0.1:8400" ];
      description = "Members of the cluster. A machine that Aether has installed knows them already.";
    };
    tokenFile = mkOption {
      type = types.nullOr types.str;
      default = null;
      example = "/run/secrets/aether-token";
      description = "A file on the host that holds a join token. It is read only until the host has joined.";
    };
    name = mkOption {
      type = types.nullOr types.str;
      default = null;
      description = "The node's name. By default it comes from the host name.";
    };
    environment = mkOption {
      type = types.attrsOf types.str;
      default = { };
      example = { AETHER_WATCHDOG = "off"; };
      description = "Variables of `aetherd agent --help`.";
    };
    extraPackages = mkOption {
      type = types.listOf types.package;
      default = [ ];
      description = "More programs for the agent and its workloads, such as QEMU or restic.";
    };
  };

  config = lib.mkIf cfg.enable {
    assertions = [
      {
        assertion = cfg.tokenFile == null || cfg.join != [ ];
        message = "services.aether-agent.tokenFile needs services.aether-agent.join, the addresses of members.";
      }
      {
        assertion = !(cfg.environment ? AETHER_TOKEN) && !lib.hasPrefix builtins.storeDir (toString cfg.tokenFile);
        message = "Every user can read the Nix store. Set services.aether-agent.tokenFile to a file outside it.";
      }
    ];

    systemd.services.aether-agent = {
      description = "Aether agent";
      wantedBy = [ "multi-user.target" ];
      after = [ "network.target" ];
      path = [ tools "/run/current-system/sw" ];
      startLimitIntervalSec = 0;
      # Otherwise a switch stops the agent first, and starts it again only at its end.
      stopIfChanged = false;
      unitConfig.RequiresMountsFor = "/var/lib/aether-agent";
      environment = {
        AETHER_WORKLOAD_USER = "nobody";
        AETHER_WATCHDOG = "auto";
        MALLOC_MMAP_THRESHOLD_ = "32768";
        MALLOC_TRIM_THRESHOLD_ = "8388608";
        MALLOC_MMAP_MAX_ = "4096";
        AETHER_JOIN = if cfg.join == [ ] then null else builtins.concatStringsSep "," cfg.join;
        AETHER_TOKEN_FILE = cfg.tokenFile;
        AETHER_NODE_NAME = cfg.name;
        NIX_LD = "/run/current-system/sw/share/nix-ld/lib/ld.so";
        NIX_LD_LIBRARY_PATH = "/run/current-system/sw/share/nix-ld/lib";
      } // cfg.environment;
      serviceConfig = {
        EnvironmentFile = "-/etc/aether/agent.env";
        ExecStart = "${home}/bin/node --optimize-for-size --no-opt --no-maglev ${home}/aetherd.js agent";
        SyslogIdentifier = "aether-agent";
        UMask = "0077";
        # Workloads outlive the agent, and inherit what is set here. Sandboxing would break podman, QEMU and volumes.
        Delegate = "yes";
        KillMode = "process";
        TasksMax = "infinity";
        # The agent holds secrets in memory.
        LimitCORE = 0;
        TimeoutStopSec = 30;
        Restart = "on-failure";
        RestartSec = 2;
        RestartPreventExitStatus = "2 72 74";
      };
    };

    # The agent's own scripts search the usual folders, of which NixOS has no /usr/local/sbin. "L+" would delete a folder there.
    systemd.tmpfiles.rules =
      [ "L /usr/local/sbin - - - - /run/aether-agent-tools/bin" "L+ /run/aether-agent-tools - - - - ${tools}" ]
      ++ map (path: "L+ ${path} - - - - ${tools}/bin/${baseNameOf path}") fixedPaths;

    # `aether cluster upgrade` brings a Node.js that is not built for NixOS.
    programs.nix-ld.enable = lib.mkDefault true;

    environment.systemPackages = [ package ];
  };
}
