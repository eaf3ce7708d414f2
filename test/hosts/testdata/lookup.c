// Looks up each argument, a name or an IPv4 address, in one process. It prints a line for each: the
// argument, a tab, and the results, "not found" or "failure". With -DCARES it uses c-ares, else libc.
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>

static void print_address(const struct sockaddr *a) {
	char text[INET6_ADDRSTRLEN];
	const void *ip = a->sa_family == AF_INET ? (void *)&((struct sockaddr_in *)a)->sin_addr
	                                         : (void *)&((struct sockaddr_in6 *)a)->sin6_addr;
	printf("%s ", inet_ntop(a->sa_family, ip, text, sizeof text));
}

#ifdef CARES
#include <ares.h>

static ares_channel_t *channel;

static void start(void) {
	struct ares_options options = {.tries = 4, .evsys = ARES_EVSYS_DEFAULT}; // as many as Node.js makes
	ares_library_init(ARES_LIB_INIT_ALL);
	ares_init_options(&channel, &options, ARES_OPT_TRIES | ARES_OPT_EVENT_THREAD);
}

static void print_error(int status) {
	printf(status == ARES_ENOTFOUND || status == ARES_ENODATA ? "not found" : "failure");
}

static void on_addresses(void *arg, int status, int timeouts, struct ares_addrinfo *info) {
	if (status != ARES_SUCCESS) return print_error(status);
	for (struct ares_addrinfo_node *a = info->nodes; a; a = a->ai_next) print_address(a->ai_addr);
}

static void on_name(void *arg, int status, int timeouts, struct hostent *host) {
	if (status != ARES_SUCCESS) return print_error(status);
	printf("%s", host->h_name);
}

static void forward(const char *name) {
	struct ares_addrinfo_hints hints = {.ai_flags = ARES_AI_NOSORT, .ai_socktype = SOCK_STREAM};
	ares_getaddrinfo(channel, name, 0, &hints, on_addresses, 0);
	ares_queue_wait_empty(channel, -1);
}

static void reverse(struct sockaddr_in *a) {
	ares_gethostbyaddr(channel, &a->sin_addr, sizeof a->sin_addr, AF_INET, on_name, 0);
	ares_queue_wait_empty(channel, -1);
}
#else
static void start(void) {}

static void print_error(int status) {
	enum { no_data = -5 }; // EAI_NODATA, which not every libc declares
	printf(status == EAI_NONAME || status == no_data ? "not found" : "failure");
}

static void forward(const char *name) {
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
	int status = getaddrinfo(name, 0, &hints, &list);
	if (status) return print_error(status);
	for (; list; list = list->ai_next) print_address(list->ai_addr);
}

static void reverse(struct sockaddr_in *a) {
	char name[256];
	int status = getnameinfo((struct sockaddr *)a, sizeof *a, name, sizeof name, 0, 0, NI_NAMEREQD);
	if (status) return print_error(status);
	printf("%s", name);
}
#endif

int main(int argc, char **argv) {
	start();
	for (int i = 1; i < argc; i++) {
		struct sockaddr_in a = {.sin_family = AF_INET};
		printf("%s\t", argv[i]);
		if (inet_pton(AF_INET, argv[i], &a.sin_addr) == 1) {
			reverse(&a);
		} else {
			forward(argv[i]);
		}
		putchar('\n');
		fflush(stdout);
	}
	return 0;
}
