# A stand-in for nixpkgs, which the tests do not have. It evaluates Aether's modules with `settings` for services.aether-agent, and
# returns what each of them sets. It merges nothing and checks no types.
{ library, settings }:
let
  lib = {
    mkOption = option: option;
    mkEnableOption = _: { default = false; };
    mkIf = isOn: content: if isOn then content else { };
    mkDefault = value: value;
    hasPrefix = prefix: text: builtins.substring 0 (builtins.stringLength prefix) text == prefix;
    types = throw "types are not evaluated";
  };
  pkgs = {
    buildEnv = { name, ... }: "/store/${name}";
    callPackage = file: arguments:
      let
        stdenv.mkDerivation = { name, installPhase, ... }: builtins.seq installPhase "/store/${name}";
      in
      import file ({ inherit stdenv; autoPatchelfHook = null; makeWrapper = null; } // arguments);
  };
  modules = (import library).nixosModules;
  agent = import modules.agent { inherit lib pkgs config; };
  defaults = builtins.mapAttrs (_: option: option.default) agent.options.services.aether-agent;
  config.services.aether-agent = defaults // settings;
  machine = import modules.machine { inherit lib; };
in
{
  agent = agent.config;
  machine = removeAttrs machine [ "imports" "networking" ];
  hasFirewallDefault = (builtins.tryEval machine.networking.firewall.enable).success;
}
