package resolve

func testOptions() *Options {
	return &Options{Datacenter: "dc1", Node: "n1", Zone: Zone{Domain: "consul", SRVWeightScale: 1}, Static: NewStatic(&StaticOptions{}, nil)}
}
