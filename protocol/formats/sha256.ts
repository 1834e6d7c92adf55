/** The library needs SHA-256 in every runtime, and Web Crypto has no synchronous hash. Pure. */
import { sha256 as hash } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';

/** Returns the hash of the text's UTF-8 as 64 hex digits. */
export const sha256 = (text: string): string => bytesToHex(hash(new TextEncoder().encode(text)));
