// A unique-ID node. Each request takes 20 ms, and IDs are random.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// Copies the value of a field that is a number or a string without punctuation.
static void field(const char *line, const char *key, char value[32]) {
    const char *start = strstr(line, key) + strlen(key);
    start += *start == '"';
    snprintf(value, 32, "%.*s", (int)strcspn(start, "\",}"), start);
}

int main(void) {
    char line[4096], src[32], dest[32], type[32], request[32];
    for (;;) {
        struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(&input, 1, 10) == 0) continue;
        if (!fgets(line, sizeof line, stdin)) return 0;
        field(line, "\"src\":", src);
        field(line, "\"dest\":", dest);
        field(line, "\"type\":", type);
        field(line, "\"msg_id\":", request);
        unsigned long long id;
        if (usleep(20000) != 0 || getentropy(&id, sizeof id) != 0) abort();
        printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s,\"id\":\"%llu\"}}\n",
               dest, src, type, request, id);
        fflush(stdout);
    }
}
