-- For wrk: METHOD BYTES NAMES. Goes through that many numbered names below the URL, again and again.
-- luacheck: globals wrk init request done
local sent, names = 0, 0

function init(args)
	wrk.method = args[1]
	names = tonumber(args[3])
	if wrk.method == "PUT" then
		wrk.body = io.open("/dev/urandom", "rb"):read(tonumber(args[2]))
	end
end

function request()
	sent = sent + 1
	return wrk.format(nil, (wrk.path:gsub("NAME", tostring(sent % names))))
end

function done(summary)
	local good = summary.requests - summary.errors.status
	print(string.format("result %.0f %d", good * 1e6 / summary.duration, summary.errors.status))
end
