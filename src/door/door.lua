-- What the door's HAProxy cannot do by its configuration: wait, and ask the agent (door/requests.c).
local HOLD_MS = 30000
local CHECK_S = 2 -- for the agent to answer
local LOGINS_MAX = 10000

local held = Map.new("/run/door/held.map", Map._str)

---@param request string
---@return string|nil
local function ask(request)
  local agent = core.tcp()
  agent:settimeout(CHECK_S)
  local answer = agent:connect("abns@triton-door-requests") and agent:send(request .. "\n") and
    agent:receive("*l")
  agent:close()
  return answer
end

core.register_action("hold", { "http-req" }, function(txn)
  local address, waited_ms = txn.f:dst(), 0
  ask("wake " .. address)
  while waited_ms < HOLD_MS and (held:lookup(address) or ""):sub(-1) == "|" do
    local pause_ms = math.min(2 + waited_ms // 32, 250)
    core.msleep(pause_ms)
    waited_ms = waited_ms + pause_ms
  end
end)

local logins, login_count, busy_until = {}, 0, {}

-- Hashes are slow. So a good password is checked only once, and an account checks one at a time.
core.register_action("login", { "http-req" }, function(txn)
  local route = txn:get_var("txn.route")
  local backend, account = route:match("^b(%d+)|([^|]*)")
  local credentials = txn.sf:http_auth_user() .. ":" .. txn.sf:http_auth_pass()
  local key = route .. " " .. credentials
  while not logins[key] and (busy_until[account] or 0) > core.now().sec do
    core.msleep(20)
  end
  local right = logins[key]
  if not right then
    busy_until[account] = core.now().sec + CHECK_S + 1
    right = ask("login " .. backend .. " " .. credentials) == "ok"
    busy_until[account] = nil
    if right then
      login_count = (login_count + 1) % LOGINS_MAX
      logins = login_count > 0 and logins or {}
      logins[key] = true
    end
  end
  txn:set_var("txn.login", right)
end)
