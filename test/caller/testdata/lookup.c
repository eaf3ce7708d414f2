// Prints the addresses of a name, or exits 1 if there are none. Tests link it with musl.
#include <netdb.h>
#include <stdio.h>
#include <arpa/inet.h>
int main(int argc, char **argv) {
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list, *a;
	char text[64];
	if (argc < 2 || getaddrinfo(argv[1], 0, &hints, &list)) return 1;
	for (a = list; a; a = a->ai_next) {
		void *ip = a->ai_family == AF_INET ? (void *)&((struct sockaddr_in *)a->ai_addr)->sin_addr
		                                   : (void *)&((struct sockaddr_in6 *)a->ai_addr)->sin6_addr;
		puts(inet_ntop(a->ai_family, ip, text, sizeof text));
	}
	return 0;
}
