/* base/embed.h - Builds a text file into the program. shoal_embed() in CMakeLists.txt supplies its path. */
#ifndef BASE_EMBED_H
#define BASE_EMBED_H

#ifdef __APPLE__
#define EMBED_BEGIN(name) ".pushsection __TEXT,__const\n.globl _" name "\n_" name ":\n"
#else
#define EMBED_BEGIN(name) ".pushsection .rodata\n.globl " name "\n" name ":\n"
#endif

/* Defines `const char symbol[]`, with a NUL at its end. */
#define EMBED_TEXT(symbol, path)                                                  \
    __asm__(EMBED_BEGIN(#symbol) ".incbin \"" path "\"\n.byte 0\n.popsection\n"); \
    extern const char symbol[] /* NOLINT(bugprone-macro-parentheses): a name is declared */

#endif /* BASE_EMBED_H */
