-- HAProxy's filter that counts failed gRPC calls, and gives each running call a connection of its own.
-- No rule runs after a header, and Lua's HTTPMessage shows no trailers. But a filter is called as they pass, and may use the fetches
-- `internal.htx_blk.*` (configuration manual, 7.3.7). The first block need not be at 0, and a block takes at least 8 bytes of the buffer.
-- luacheck: read globals core filter

-- The same codes as in grpc.ts. HAProxy 2.6 passes no arguments to a script.
local failures = { ["2"] = true, ["4"] = true, ["12"] = true, ["13"] = true, ["14"] = true, ["15"] = true }
local Status = { id = "gRPC status", flags = filter.FLT_CFG_FL_HTX }
Status.__index = Status

function Status:new()
  return setmetatable({}, Status)
end

local free, slots = {}, 0

function Status:start_analyze(txn, channel)
  if channel:is_resp() then return end
  if #free == 0 then
    slots = slots + 1
    free[1] = slots
  end
  self.slot = table.remove(free)
  self.request = channel
  txn:set_var("txn.slot", self.slot)
end

-- The instance has cut the stream if its side is closed while the client's is open.
function Status:count_cut(txn, answer)
  if not self.awaited or answer:may_recv() or not self.request:may_recv() then return end
  self.awaited = false
  txn.f:sc0_inc_gpc0()
end

-- A call that is cancelled while it connects spoils its connection for the next.
function Status:end_analyze(txn, channel)
  if channel:is_resp() then self:count_cut(txn, channel) end
  if self.answered then free[#free + 1] = self.slot end
  self.slot = nil
end

function Status:http_headers(txn, message)
  if not message:is_resp() then return end
  self.answered = true
  local f = txn.f
  if tostring(f:res_hdr("content-type")):find("^application/grpc") and f:res_hdr_cnt("grpc-status") == 0 and f:status() == 200 then
    self.awaited = true
    filter.register_data_filter(self, message.channel)
  end
end

function Status:http_payload(txn, message)
  if not self.awaited then return end
  local f = txn.f
  local tail = f:internal_htx_blk_type("tail")
  -- Only an empty buffer shows that: a full one receives nothing either.
  if tail == "HTX_BLK_UNUSED" then self:count_cut(txn, message) end
  if tail ~= "HTX_BLK_EOT" then return end
  self.awaited = false
  for at = 0, f:internal_htx_size() // 8 do
    local kind = f:internal_htx_blk_type(tostring(at))
    if kind == "HTX_BLK_EOT" then return end
    if kind == "HTX_BLK_TLR" and f:internal_htx_blk_hdrname(tostring(at)) == "grpc-status" then
      if failures[f:internal_htx_blk_hdrval(tostring(at))] then f:sc0_inc_gpc0() end
      return
    end
  end
end

core.register_filter("grpc", Status, function(status) return status end)
