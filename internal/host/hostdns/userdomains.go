package hostdns

// SharedDomains are the defaults of registrator.allow_hosts. Routers and clouds have names in them too, so no resolver is
// told to send all of one to berth.
var SharedDomains = []string{"lan", "internal", "home.arpa", "test", "intranet", "private", "corp", "home"}
