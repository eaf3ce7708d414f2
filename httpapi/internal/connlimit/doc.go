// Package connlimit bounds the API's connections and blocking queries: by client, by listener, and by the process's file
// descriptors. A few spare connections keep TTL updates working at those limits.
package connlimit
