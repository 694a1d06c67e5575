-- HAProxy's action that has a helper check a password against a hash (hash-socket.ts). It sets txn.verdict to right, wrong or busy.
-- Right passwords are remembered by their digests, so their visitors do not need the helper again. A changed secret is another gate.
-- luacheck: read globals core

local remembered = {}
local count = 0
local count_max = 10000

local function ask_helper(question)
  local socket = core.tcp()
  socket:settimeout(60)
  local verdict = socket:connect("unix@hashes.sock") and socket:send(question .. "\n") and socket:receive("*l")
  socket:close()
  return verdict or "busy"
end

local function check(txn)
  local token = (txn.f:req_fhdr("authorization") or ""):match("^[Bb][Aa][Ss][Ii][Cc] +([%w+/=]+)$")
  if token == nil or #token > 1024 then return "wrong" end
  local gate = txn:get_var("txn.gate")
  local key = gate .. txn:get_var("txn.login")
  if remembered[key] then return "right" end

  local verdict = ask_helper(gate .. " " .. token .. " " .. (txn.f:req_fhdr("x-real-ip") or ""))
  if verdict ~= "right" then return verdict end
  if count >= count_max then
    remembered = {}
    count = 0
  end
  remembered[key] = true
  count = count + 1
  return verdict
end

core.register_action("check_hash", { "http-req" }, function(txn)
  txn:set_var("txn.verdict", check(txn))
end)
